"""What stored values mean: rules and names that both the writers and the readers of tables use."""
