"""Routing decides which receivers are notified of which alerts, and when."""
