"""Differential privacy for the counters that SPANHOUSE_OTEL_NOISE names (docs/guides/noise.md)."""
