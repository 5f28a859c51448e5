"""Findings about the instrumentation, the timeouts and the retries of services, from a sample of their traces."""
