"""Spanhouse's own HTTP API for metrics, under /api/v1/metrics (docs/guides/metrics.md)."""
