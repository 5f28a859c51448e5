"""Measures of spans or log records, grouped by any fields and attributes."""
