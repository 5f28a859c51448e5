"""The endpoints for logs."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.logs.counts import log_counts
from spanhouse_query.logs.patterns import log_patterns
from spanhouse_query.logs.search import log_context, search_logs
from spanhouse_query.logs.tail import tail_logs
from spanhouse_query.logs.trace_logs import trace_logs

_read = partial(Endpoint, permission=Action.READ, signals=("logs",), expires=None)
_read_records = partial(_read, narrowing_hint="request fewer records, or add conditions")
_with_spans = partial(_read, signals=("logs", "traces"))

ENDPOINTS = [
    _read_records("GET /logs", search_logs, "Search log records"),
    _read("GET /logs/counts", log_counts, "Numbers of log records over time, by severity, service or an attribute"),
    _with_spans(
        "GET /logs/patterns",
        log_patterns,
        "Patterns of log records, also those of a release or of failed traces",
        error_statuses=(404,),
    ),
    _read_records("GET /logs/tail", tail_logs, "Log records that were stored since the previous request"),
    _read_records(
        "GET /logs/{id}/context",
        log_context,
        "The log records before and after one, from the same source",
        has_environments=False,
    ),
    _read_records(
        "GET /traces/{trace_id}/logs",
        trace_logs,
        "The log records of a trace, or of a span and its descendants",
        signals=("logs", "traces"),
    ),
]
