"""Definitions of checks, and their assignment to agents."""
