"""Scrapers, which read the metrics of the host."""
