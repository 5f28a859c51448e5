"""Materialized views: whether they receive the inserts into their sources, and the repair of those that did not."""
