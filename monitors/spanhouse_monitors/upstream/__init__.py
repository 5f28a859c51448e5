"""Histograms of groups of nodes, which a region sends to the next tier (docs/operate/regions.md)."""
