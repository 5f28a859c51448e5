"""Client for Spanhouse's query API, and assertions about traces for integration tests."""

from spanhouse_client.client import ApiError, Rows, Spanhouse
from spanhouse_client.expectations import expect_edge, expect_latency, expect_trace
from spanhouse_client.temporary import TemporarySpanhouse, temporary_spanhouse
from spanhouse_client.trace import Span, Trace

__all__ = [
    "ApiError",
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
