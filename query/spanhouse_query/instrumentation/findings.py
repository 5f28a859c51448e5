"""The types of findings with their remedies, and their summary from single spans."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Literal, NamedTuple

from pydantic import Field

from spanhouse_query.http_api.answers import Answer

type FindingType = Literal[
    "multiplied_retries",
    "tight_timeout",
    "abandoned_work",
    "missing_service_name",
    "missing_spans",
    "broken_propagation",
    "missing_parent",
    "duplicate_spans",
    "missing_instance_id",
    "long_requests",
    "ids_in_names",
    "too_many_names",
    "too_many_peers",
    "wrong_clock",
    "missing_version",
    "missing_environment",
]

# Titles and remedies, the most harmful type first.
_ADVICE: dict[FindingType, tuple[str, str]] = {
    "multiplied_retries": (
        "Retries multiply",
        "Retry in only one service of the path, usually the one next to the failure. Wait longer before each attempt, "
        "and limit retries to a share of all calls.",
    ),
    "tight_timeout": (
        "Timeout close to or below the p99",
        "If this latency is usual, raise the timeout well above the p99, or make the operation faster. If it is new, "
        "find its cause first: with a longer timeout, more requests wait.",
    ),
    "abandoned_work": (
        "Work continues after a timeout",
        "Pass the deadline to the callee, and stop its work when the deadline passes or the connection closes. If "
        "the work must finish, make it idempotent, because the caller may repeat it.",
    ),
    "missing_service_name": ("No service name", "Set `OTEL_SERVICE_NAME` for each program."),
    "missing_spans": (
        "Spans are missing",
        "Look for errors of the exporter in the service's log, and check its last deployment, its sampler and its "
        "Collector. Until its spans return, only its callers show its failures.",
    ),
    "broken_propagation": (
        "Broken context propagation",
        "Give both services the same `OTEL_PROPAGATORS`. Check that the client sends the header `traceparent`, and "
        "that no proxy removes it.",
    ),
    "missing_parent": (
        "Missing parent spans",
        "End every span, and shut the SDK down before the process exits. Use a parent-based sampler, do not filter "
        "out spans that have children, and let proxies that create spans export them.",
    ),
    "duplicate_spans": (
        "Duplicate spans",
        "Disable one of the two instrumentations, for example with `OTEL_PYTHON_DISABLED_INSTRUMENTATIONS` or "
        "`OTEL_NODE_DISABLED_INSTRUMENTATIONS`.",
    ),
    "missing_instance_id": (
        "Processes share their metrics",
        "Give each process its own `service.instance.id`, for example with `OTEL_RESOURCE_ATTRIBUTES`: "
        "`service.instance.id=$HOSTNAME`.",
    ),
    "long_requests": (
        "Long requests dominate the latency",
        "If they are streams, long polls or jobs, give this rule to the server's option `span_roles`, or give the "
        "spans the attribute `spanhouse.role=stream`. They still count as requests, but their life is no latency.",
    ),
    "ids_in_names": (
        "Ids in span names",
        "Name the span after its route or operation, such as `GET /orders/{id}`, and put the id into an attribute.",
    ),
    "too_many_names": (
        "Too many span names",
        "Give spans of the same kind of work one name, and put what varies into attributes.",
    ),
    "too_many_peers": (
        "Too many external peers",
        "Give hosts of one kind the same `server.service.name` on their client spans, such as `webhooks`. Searches "
        "still find each host by `server.address`.",
    ),
    "wrong_clock": ("Wrong clock", "Synchronize the clocks of the hosts with NTP, for example with chrony."),
    "missing_version": ("No service version", "Add your version to `OTEL_RESOURCE_ATTRIBUTES`: `service.version=1.4`."),
    "missing_environment": (
        "No environment",
        "Add your environment to `OTEL_RESOURCE_ATTRIBUTES`: `deployment.environment.name=production`.",
    ),
}

# These have the same text and remedy for each service, and usually one setting fixes all.
_SHARED_TYPES: tuple[FindingType, ...] = ("missing_version", "missing_environment")


class InstrumentationFinding(Answer):
    """A fault in the instrumentation, the timeouts or the retries of a service."""

    type: FindingType
    service: str = Field(description="The first of `services`.")
    services: list[str] = Field(description="Several if they all lack a version or an environment, otherwise one.")
    peer: str | None = Field(description="The other service, if the finding is about calls.")
    title: str
    text: str = Field(description="What the spans show. It may contain names that were received.")
    count: int = Field(description="Affected spans in the examined traces.")
    example_trace: str | None = Field(description="Null for a finding about metrics.")
    example_span: str | None
    remedy: str = Field(description="The usual remedy, with code between backticks.")


class Occurrence(NamedTuple):
    """Affected spans of a trace. Those with equal type, service, peer and subject belong to one finding."""

    type: FindingType
    service: str
    trace_id: str | None
    span_id: str | None
    text: str
    peer: str | None = None
    subject: str = ""
    spans: int = 1


def summarize(occurrences: Iterable[Occurrence]) -> list[InstrumentationFinding]:
    groups: defaultdict[object, list[Occurrence]] = defaultdict(list)
    for own in occurrences:
        service = "" if own.type in _SHARED_TYPES else own.service
        groups[own.type, service, own.peer, own.subject].append(own)
    findings = map(_describe, groups.values())
    return sorted(findings, key=lambda own: (list(_ADVICE).index(own.type), -own.count, own.service))


def _describe(occurrences: Sequence[Occurrence]) -> InstrumentationFinding:
    example = min(occurrences, key=lambda occurrence: occurrence.service)
    title, remedy = _ADVICE[example.type]
    return InstrumentationFinding(
        type=example.type,
        service=example.service,
        services=sorted({occurrence.service for occurrence in occurrences}),
        peer=example.peer,
        title=title,
        text=example.text,
        count=sum(occurrence.spans for occurrence in occurrences),
        example_trace=example.trace_id,
        example_span=example.span_id,
        remedy=remedy,
    )
