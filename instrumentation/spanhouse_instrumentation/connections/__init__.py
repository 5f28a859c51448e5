"""Spans for slow and failed waits for a database connection."""
