"""Regions and zones in one view, from local nodes and from the histograms of lower tiers."""
