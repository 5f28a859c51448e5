"""The cost of a year of history."""
