"""Insights: what deserves attention but raises no alert, computed on request from hourly rollups."""
