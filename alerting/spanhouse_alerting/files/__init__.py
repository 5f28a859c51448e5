"""Formats of configuration: rules in that of Prometheus, and the settings that all receivers share."""
