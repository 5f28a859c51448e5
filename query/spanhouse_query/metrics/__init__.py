"""Metric queries, PromQL, and the metrics that are computed from spans and logs."""
