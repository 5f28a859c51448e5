"""The audit log, whose hash chains show whether it was edited."""
