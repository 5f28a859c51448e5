"""Scraping of Prometheus targets."""
