"""Failure drills of access control that take too long for tests."""
