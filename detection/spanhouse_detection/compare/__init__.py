"""The second step: which series are worse than in their past, and since when."""
