"""The endpoints of Tempo's API."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.compat.tempo.answers import TempoInstantAnswer, TempoSeriesAnswer
from spanhouse_query.compat.tempo.app import TempoAdapter, TempoRefusal, tempo_buildinfo, tempo_echo
from spanhouse_query.compat.tempo.metrics import tempo_query, tempo_query_range
from spanhouse_query.compat.tempo.search import tempo_search
from spanhouse_query.compat.tempo.tags import tempo_tag_values, tempo_tag_values_v2, tempo_tags, tempo_tags_v2
from spanhouse_query.compat.tempo.trace import tempo_trace, tempo_trace_v2
from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.traces.trace import JSON, PROTOBUF

_BINARY = {media_type: {"type": "string", "format": "binary"} for media_type in PROTOBUF}
_ARRAY = {"type": "array"}
_TRACE = {"type": "object", "required": ["resourceSpans"], "properties": {"resourceSpans": _ARRAY}}
_TRACE_WITH_BATCHES = {"type": "object", "required": ["batches"], "properties": {"batches": _ARRAY}}

_endpoint = partial(
    Endpoint,
    permission=Action.READ,
    prefix="/tempo/api",
    adapter=TempoAdapter,
    signals=("traces",),
    expires="spans",
    warns_of_damage=True,
    error_model=TempoRefusal,
    narrowing_hint="ask for a shorter time or add conditions",
)
ENDPOINTS = [
    _endpoint("GET /echo", tempo_echo, "Tempo: whether it answers", media_types={"text/plain": {"type": "string"}}),
    _endpoint("GET /status/buildinfo", tempo_buildinfo, "Tempo: versions"),
    _endpoint(
        "GET /traces/{trace_id}",
        tempo_trace,
        "Tempo: a trace in OTLP",
        media_types={JSON: _TRACE_WITH_BATCHES, **_BINARY},
        error_statuses=(404, 406),
    ),
    _endpoint(
        "GET /v2/traces/{trace_id}",
        tempo_trace_v2,
        "Tempo: a trace in OTLP, in an envelope",
        media_types={JSON: {"type": "object", "required": ["trace"], "properties": {"trace": _TRACE}}, **_BINARY},
        error_statuses=(404, 406),
    ),
    _endpoint("GET /search", tempo_search, "Tempo: a search"),
    _endpoint("GET /search/tags", tempo_tags, "Tempo: names of attributes"),
    _endpoint("GET /v2/search/tags", tempo_tags_v2, "Tempo: names of attributes by scope"),
    _endpoint("GET /search/tag/{tag:path}/values", tempo_tag_values, "Tempo: values", error_statuses=()),
    _endpoint(
        "GET /v2/search/tag/{tag:path}/values", tempo_tag_values_v2, "Tempo: values with types", error_statuses=()
    ),
    _endpoint(
        "GET /metrics/query_range",
        tempo_query_range,
        "Tempo: metrics of spans over time",
        response_model=TempoSeriesAnswer,
    ),
    _endpoint("GET /metrics/query", tempo_query, "Tempo: metrics of spans", response_model=TempoInstantAnswer),
]
