"""Regions and zones in one view, from local hosts and from the histograms of downstream tiers."""
