"""Definitions of checks, and the types of their results."""
