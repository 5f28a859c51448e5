"""Spans and trace context for HTTP clients and gRPC."""
