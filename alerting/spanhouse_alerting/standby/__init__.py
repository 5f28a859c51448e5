"""Alerting in one of several instances with separate stores, of which only the primary sends notifications."""
