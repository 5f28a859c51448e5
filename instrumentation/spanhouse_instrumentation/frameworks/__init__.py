"""Corrections of OpenTelemetry's instrumentations for web frameworks."""
