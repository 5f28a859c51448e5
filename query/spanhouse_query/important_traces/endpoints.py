"""The endpoints for important traces."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.important_traces.listing import important_traces
from spanhouse_query.important_traces.pins import pin_trace, trace_retention, unpin_trace

_change = partial(Endpoint, permission=Action.PIN_TRACES, is_query=False)

ENDPOINTS = [
    Endpoint(
        "GET /important-traces",
        important_traces,
        "Traces that are kept longer than others",
        Action.READ,
        expires=None,
    ),
    Endpoint("GET /traces/{trace_id}/retention", trace_retention, "Until when a trace is kept, and why", Action.READ),
    _change("PUT /traces/{trace_id}/pin", pin_trace, "Pin a trace, to keep it with its logs"),
    _change("DELETE /traces/{trace_id}/pin", unpin_trace, "Remove the pin of a trace"),
]
