"""The first example of each guide, read from its page and run against a real server."""
