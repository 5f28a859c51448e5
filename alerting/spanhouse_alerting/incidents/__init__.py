"""Incidents: alerts that belong together, and their probable cause."""
