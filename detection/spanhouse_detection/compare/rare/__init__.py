"""Measures for jobs and routes with little traffic."""
