"""The endpoints for traces and their analyses."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.traces.analysis.comparison import trace_comparison
from spanhouse_query.traces.analysis.path_analysis import critical_paths
from spanhouse_query.traces.analysis.selection import selection_comparison
from spanhouse_query.traces.analysis.slow_code import slow_code
from spanhouse_query.traces.analysis.trace_analysis import trace_analysis
from spanhouse_query.traces.attributes import attribute_values, span_attributes
from spanhouse_query.traces.call_targets import call_targets
from spanhouse_query.traces.diff.endpoint import diff
from spanhouse_query.traces.diff.repeated import repeated_steps
from spanhouse_query.traces.linking_spans import linking_spans
from spanhouse_query.traces.search import search
from spanhouse_query.traces.trace import MEDIA_TYPES, RESPONSE_HEADERS, trace

_read = partial(Endpoint, permission=Action.READ, signals=("traces",), expires="spans")
_suggest = partial(_read, signals=("traces", "logs"), expires=None)

ENDPOINTS = [
    _read("GET /traces", search, "Search traces"),
    _suggest("GET /attributes", span_attributes, "Attributes of spans, logs and resources, as suggestions for filters"),
    _suggest(
        "GET /attributes/{key:path}/values",
        attribute_values,
        "Values of an attribute, as suggestions for filters",
        error_statuses=(),
    ),
    _read(
        "GET /traces/{trace_id}",
        trace,
        "A trace as OTLP; the Accept header selects JSON or protobuf",
        media_types=MEDIA_TYPES,
        response_headers=RESPONSE_HEADERS,
        narrowing_hint="request it in pages (limit)",
        error_statuses=(404, 406),
    ),
    _read(
        "GET /traces/compare",
        trace_comparison,
        "How a trace differs from another one, or from others of its operation",
        error_statuses=(404,),
        has_environments=False,
    ),
    _read(
        "GET /diff",
        diff,
        "The steps that requests run more or less often in one version, range, filter or trace than in another",
        error_statuses=(404,),
    ),
    _read("GET /repeated-steps", repeated_steps, "Statements and calls that requests repeat, the costliest first"),
    _read(
        "GET /traces/{trace_id}/analysis",
        trace_analysis,
        "Analysis of a trace: critical path, failures, retries, repeated calls and clock skew",
    ),
    _read(
        "GET /traces/{trace_id}/linking-spans",
        linking_spans,
        "Spans that link to a span",
        narrowing_hint="search a shorter time (within)",
    ),
    _read(
        "GET /services/{service:path}/call-targets",
        call_targets,
        "Targets of the outgoing calls of a service",
        error_statuses=(),
    ),
    _read(
        "GET /select/critical-path", critical_paths, "Services and operations on the critical paths of matching traces"
    ),
    _read("GET /select/compare", selection_comparison, "Attributes in which selected spans differ from the rest"),
    _read("GET /select/stacks", slow_code, "Sampled stacks of the latest slow spans, added up"),
]
