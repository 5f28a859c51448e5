"""The cost and the stability of `spanhouse-run --profile`."""
