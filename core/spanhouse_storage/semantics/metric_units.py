"""Units that mark stored metrics whose names and labels are those of Prometheus already. PromQL keeps them."""

RECORDED = "{recorded}"
"""Results of recording rules."""
REMOTE_WRITE = "{prometheus}"
"""Samples that arrived by remote write."""
UNTRANSLATED = (RECORDED, REMOTE_WRITE)
