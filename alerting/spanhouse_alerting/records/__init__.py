"""What alerting stores, and the current records of a tenant."""
