"""The state of each check, on which its locations agree."""
