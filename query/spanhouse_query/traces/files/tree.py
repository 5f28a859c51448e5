"""The tree that the analysis needs, built from complete spans instead of queries."""

from collections.abc import Mapping, Sequence

from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.traces.analysis.span_hosts import RESOURCE_HOST_KEYS, SPAN_HOST_KEYS, SpanHosts
from spanhouse_query.traces.analysis.tree import Span, SpanTree, build_tree
from spanhouse_query.traces.exception_names import describe_exception
from spanhouse_query.traces.resources import StoredResource
from spanhouse_query.traces.stored_spans import StoredSpan

# Like old spans in the store, all spans get one time of arrival. The analysis then restores the plausible times.
_ARRIVAL = -1


def tree_of(spans: Sequence[StoredSpan], resources: Mapping[int, StoredResource]) -> SpanTree:
    attributes = {span.resource_id: resources[span.resource_id].attributes for span in spans}
    hosts = SpanHosts(
        (
            {"id": key, "has_sdk": values.text("telemetry.sdk.name"), "hosts": [*map(values.text, RESOURCE_HOST_KEYS)]}
            for key, values in attributes.items()
        ),
        ((s.trace_id, s.resource_id, s.span_id, [*map(s.attributes.text, SPAN_HOST_KEYS)]) for s in spans),
    )
    return build_tree([_node(span, hosts) for span in spans])


def _node(span: StoredSpan, hosts: SpanHosts) -> Span:
    is_call = KINDS[span.kind] in ("client", "server")
    return Span(
        id=span.span_id,
        parent_id=span.parent_span_id,
        service=span.service,
        operation=span.name,
        kind=KINDS[span.kind],
        is_error=span.is_error,
        start=_ARRIVAL,
        end=_ARRIVAL + span.duration,
        resource_id=span.resource_id,
        message=_message(span),
        clock_offset=span.start - _ARRIVAL,
        hosts=hosts.find(span.trace_id, span.resource_id, span.span_id),
        attributes=tuple(span.attributes.pairs) if is_call else (),
        follows_parent=_follows_parent(span),
        is_ok=STATUSES[span.status] == "ok",
    )


def _message(span: StoredSpan) -> str:
    thrown = next((dict(event.attributes.pairs) for event in span.events if event.name == "exception"), {})
    message = thrown.get("exception.message") or span.status_message
    return describe_exception(thrown.get("exception.type", ""), message, thrown.get("exception.stacktrace", ""))


def _follows_parent(span: StoredSpan) -> bool:
    key = "opentracing.ref_type"
    links = (link for link in span.links if link.span_id == span.parent_span_id)
    return span.attributes.text(key) == "follows_from" or any(link.attributes.text(key) != "child_of" for link in links)
