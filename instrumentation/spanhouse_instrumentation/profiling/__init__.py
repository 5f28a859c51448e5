"""Stack samples of slow spans, which `spanhouse-run --profile` stores as attributes of these spans."""
