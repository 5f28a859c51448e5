"""Deletion of data by its age, and its move to cold storage."""
