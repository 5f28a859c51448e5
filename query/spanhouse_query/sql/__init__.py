"""Read-only SQL on the tables `spans`, `logs` and `metrics`."""
