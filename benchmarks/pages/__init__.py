"""The cost of the first load of each page."""
