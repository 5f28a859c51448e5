"""Spans and trace context for job queues and message brokers."""
