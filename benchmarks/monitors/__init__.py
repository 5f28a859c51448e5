"""Benchmarks of agents, checks and the primary."""
