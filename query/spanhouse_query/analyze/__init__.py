"""Measures of spans or log records, grouped by any fields and attributes (docs/guides/analyze.md)."""
