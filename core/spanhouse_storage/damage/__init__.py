"""Detection, report and repair of damaged files of the store."""
