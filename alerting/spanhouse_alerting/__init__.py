"""Alerting: evaluates rules, groups alerts into incidents, and sends notifications. Times are unix milliseconds."""
