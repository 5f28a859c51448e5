"""The cost of every route, page and command that reads."""
