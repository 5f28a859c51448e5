"""Checks of endpoints, and the scheduler that runs them."""
