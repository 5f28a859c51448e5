"""Configuration files: rules in the format of Prometheus, routes in that of Alertmanager, and `alerting_file`."""
