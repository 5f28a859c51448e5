"""Spanhouse's own HTTP API for metrics, under /api/v1/metrics (docs/reference/metrics.md)."""
