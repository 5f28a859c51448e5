"""Generate the requests of 30 services in real time, batched as by the SDKs of OpenTelemetry with their defaults."""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Iterable, Iterator

import numpy as np

from benchmarks.load.requests import Request
from benchmarks.load.templates import SDK_SPANS, IdMask, create_template, group_by_resource
from benchmarks.workloads.mesh import mesh
from benchmarks.workloads.workload import SECOND, ExportedSpan

# Layers with more spans of a trace have more services, so that all services send about the same amount.
_LAYER_SIZES = (10, 8, 8, 4)
SERVICES = sum(_LAYER_SIZES)
_EXPORT_DELAY = 5 * SECOND
_SEED = 20


class SteadyLoad:
    """A cycle of spans that is encoded once and repeated with new ids and times, which takes little CPU time."""

    def __init__(self, spans_per_second: int, cycle: int) -> None:
        self._period = cycle * SECOND // spans_per_second
        workload = mesh(_SEED, cycle, layer_sizes=_LAYER_SIZES, window=self._period)
        self._exports = [
            (due, create_template(workload, batch))
            for number, spans in enumerate(group_by_resource(workload))
            for due, batch in _batch(spans, first_export=_EXPORT_DELAY * number // SERVICES)
        ]

    def requests(self, start: int) -> Iterator[Request]:
        """Yield requests endlessly, in the order in which they are due. The load begins at `start` (unix ns)."""
        rng = np.random.default_rng(_SEED)
        # The last exports of a cycle are due after the first ones of the next cycle.
        pending: list[tuple[int, int, int, IdMask]] = []
        for offset in itertools.count(step=self._period):
            mask = IdMask.random(rng)
            for index, (due, _) in enumerate(self._exports):
                heapq.heappush(pending, (offset + due, index, start + offset, mask))
            while pending and pending[0][0] < offset + self._period:
                due, index, cycle_start, mask = heapq.heappop(pending)
                _, template = self._exports[index]
                yield Request(template.render(mask, cycle_start), template.fingerprint(mask), due / SECOND)


def _batch(spans: Iterable[ExportedSpan], first_export: int) -> Iterator[tuple[int, list[ExportedSpan]]]:
    """Yield the batches of a service with their times: when one is full, or five seconds after the previous one."""
    batch: list[ExportedSpan] = []
    deadline = first_export
    for span in spans:
        while deadline < span.end:
            if batch:
                yield deadline, batch
            batch = []
            deadline += _EXPORT_DELAY
        batch.append(span)
        if len(batch) == SDK_SPANS:
            yield span.end, batch
            batch = []
            deadline = span.end + _EXPORT_DELAY
    if batch:
        yield deadline, batch
