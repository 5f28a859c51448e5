"""Encoding of ended spans as OTLP requests."""
