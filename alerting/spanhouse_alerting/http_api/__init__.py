"""The HTTP APIs of alerting: the native one, and those of Alertmanager and Prometheus."""
