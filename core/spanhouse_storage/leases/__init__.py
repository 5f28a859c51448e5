"""Leases, with which the processes of one store elect a leader for a task."""
