"""Query service: HTTP API for stored traces and metrics."""

lazy from spanhouse_query.app import create_app
lazy from spanhouse_query.config import QueryConfig
lazy from spanhouse_query.internal_telemetry.metrics import QueryMetrics

__all__ = ["QueryConfig", "QueryMetrics", "create_app"]
