"""The program `spanhouse-agent`: its options, its data directory, and how its parts work together."""
