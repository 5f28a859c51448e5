"""Repair of the sorting key of `spans_v2`, whose type depended on the version of ClickHouse (docs/adr/0028)."""
