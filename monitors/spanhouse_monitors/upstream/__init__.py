"""Histograms of groups of hosts, which a region sends to the upstream tier (docs/reference/regions.md)."""
