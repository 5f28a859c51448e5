"""The HTTP API of Grafana Tempo under the path /tempo, which searches for spans and counts them with TraceQL."""

from spanhouse_query.compat.tempo.app import TempoAdapter
from spanhouse_query.compat.tempo.endpoints import ENDPOINTS

__all__ = ["ENDPOINTS", "TempoAdapter"]
