"""Spans for database statements, and for slow and failed waits for a connection."""
