"""The comparison of two sets of traces by request and step (docs/reference/diff.md)."""
