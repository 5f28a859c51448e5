"""Traces: search, OTLP export, analyses and attribute completion."""
