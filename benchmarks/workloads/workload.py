"""Generated spans, together with the results that the query API must return for them."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from benchmarks.workloads.otlp import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    PRODUCER,
    SERVER,
    Attributes,
    EncodedSpan,
    Event,
    Kind,
    SpanContext,
    encode_span,
)

MILLISECOND = 1_000_000
SECOND = 1000 * MILLISECOND
# Most spans of a workload start within this time, in nanoseconds.
WINDOW = 50 * SECOND
KIND_NAMES = {INTERNAL: "internal", SERVER: "server", CLIENT: "client", PRODUCER: "producer", CONSUMER: "consumer"}


class Edge(NamedTuple):
    """An edge of the service map."""

    client: str
    server: str
    connection: str


class Operation(NamedTuple):
    service: str
    name: str
    kind: str


@dataclass
class ExpectedResults:
    """Calls by edge, and the durations of all spans of an operation in nanoseconds."""

    calls: Counter[Edge] = field(default_factory=Counter)
    durations: dict[Operation, list[int]] = field(default_factory=dict)


class GeneratedSpan(NamedTuple):
    """A span that others can use as parent or link. start: nanoseconds since the start of the workload."""

    context: SpanContext
    service: str
    start: int
    duration: int


class ExportedSpan(NamedTuple):
    """An encoded span with the index of its resource. end: when the SDK would export it."""

    resource: int
    end: int
    message: EncodedSpan


class Workload:
    """Spans and their expected results; the same seed creates the same workload.

    instances: number of instances of each service.
    """

    def __init__(self, seed: int, instances: int = 2) -> None:
        self.random = random.Random(seed)
        self.spans: list[ExportedSpan] = []
        self.resources: list[Attributes] = []
        self.expected = ExpectedResults()
        self._instances = instances
        self._resource_indexes: dict[tuple[str, int], int] = {}

    def add_span(
        self,
        service: str,
        name: str,
        kind: Kind,
        attributes: Attributes,
        *,
        parent: GeneratedSpan | None = None,
        start: int,
        duration: int,
        events: Sequence[Event] = (),
        links: Sequence[GeneratedSpan] = (),
        error: str = "",
        copies: int = 1,
        clock_offset: int = 0,
    ) -> GeneratedSpan:
        """Add a span; without a parent it starts a new trace.

        copies: how often the span is sent; with 0 it is lost and no result is expected.
        clock_offset: nanoseconds that the clock of the service is ahead.
        """
        trace_id = parent.context.trace_id if parent else self.random.randbytes(16)
        span = GeneratedSpan(SpanContext(trace_id, self.random.randbytes(8)), service, start, duration)
        if copies:
            message = encode_span(
                span.context,
                parent.context.span_id if parent else b"",
                name,
                kind,
                start=start + clock_offset,
                duration=duration,
                attributes=attributes,
                events=events,
                links=[link.context for link in links],
                error=error,
            )
            self.spans += [ExportedSpan(self._random_instance(service), start + duration, message)] * copies
            self.expected.durations.setdefault(Operation(service, name, KIND_NAMES[kind]), []).append(duration)
        return span

    def expect_call(self, client: str, server: str, connection: str = "rpc") -> None:
        self.expected.calls[Edge(client, server, connection)] += 1

    def random_duration(self, median_ms: float, spread: float = 0.7) -> int:
        """Return a log-normally distributed duration in nanoseconds."""
        return max(1000, int(median_ms * MILLISECOND * self.random.lognormvariate(0, spread)))

    def random_start(self) -> int:
        return self.random.randrange(WINDOW)

    def _random_instance(self, service: str) -> int:
        """Return the index of the resource of a random instance."""
        instance = self.random.randrange(self._instances)
        if (service, instance) not in self._resource_indexes:
            self._resource_indexes[service, instance] = len(self.resources)
            self.resources.append(_create_resource(service, instance))
        return self._resource_indexes[service, instance]


def _create_resource(service: str, instance: int) -> Attributes:
    return {
        "service.name": service,
        "service.namespace": "bench",
        "service.version": "1.2.3",
        "service.instance.id": f"{service}-{instance}",
        "host.name": f"host-{instance}",
        "telemetry.sdk.language": "python",
        "telemetry.sdk.name": "opentelemetry",
        "telemetry.sdk.version": "1.45.0",
        "process.pid": 1000 + instance,
    }
