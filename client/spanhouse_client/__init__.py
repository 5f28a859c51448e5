"""Client for Spanhouse's query API, and assertions about traces for integration tests."""

from spanhouse_client.client import ApiError, Spanhouse
from spanhouse_client.expectations import expect_edge, expect_latency, expect_trace
from spanhouse_client.rows import Rows
from spanhouse_client.temporary import TemporarySpanhouse, temporary_spanhouse
from spanhouse_client.trace import Event, Span, Trace

__all__ = [
    "ApiError",
    "Event",
    "Rows",
    "Span",
    "Spanhouse",
    "TemporarySpanhouse",
    "Trace",
    "expect_edge",
    "expect_latency",
    "expect_trace",
    "temporary_spanhouse",
]
