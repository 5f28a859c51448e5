"""The weekly report: its sections, its schedule and its endpoints."""
