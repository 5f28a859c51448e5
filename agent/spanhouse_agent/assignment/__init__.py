"""The checks that a collector assigns to this agent, and the time of that collector."""
