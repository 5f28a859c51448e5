"""Generate any number of requests from a workload, by repeating it with new ids."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from isal import igzip

from benchmarks.load.templates import PACKAGINGS, Fingerprint, IdMask, RequestTemplate
from benchmarks.workloads import WORKLOADS, ExpectedResults, Workload
from benchmarks.workloads.workload import WINDOW

_SEED = 20
_REPEAT_DELAY = 10


@dataclass(frozen=True, slots=True)
class Request:
    """An encoded request, and the fingerprint of the spans that it adds to the store: none if it is a repetition."""

    body: bytes
    fingerprint: Fingerprint
    due: float | None = None  # seconds after the start of the load, if the request has its own schedule


@dataclass(frozen=True)
class Scenario:
    """A workload with its packaging, protocol and compression ("gzip" or "identity").

    The cycle of its methods is the number of spans after which the workload is repeated.
    """

    workload: str
    packaging: str
    transport: str = "gRPC"
    encoding: str = "identity"

    @property
    def gzip(self) -> bool:
        return self.encoding == "gzip"

    def requests(self, *, cycle: int, spans: int, seed: int = 1) -> list[Request]:
        """Return requests that contain at least `spans` spans."""
        return take(self.stream(cycle, seed), spans)

    def stream(self, cycle: int, seed: int = 1) -> Iterator[Request]:
        """Generate an endless stream of requests."""
        compress = gzip if self.gzip and self.transport == "HTTP" else identity  # gRPC compresses by itself
        repeat_every = 25 if self.workload == "hostile" else 0
        return generate_requests(self.templates(cycle), seed=seed, compress=compress, repeat_every=repeat_every)

    def request_rate(self, spans_per_second: float, cycle: int) -> float:
        """Convert spans per second to requests per second, at least one."""
        templates = self.templates(cycle)
        return max(1.0, spans_per_second * len(templates) / sum(template.spans for template in templates))

    def templates(self, cycle: int) -> list[RequestTemplate]:
        return _create_templates(self.workload, self.packaging, cycle)


@lru_cache(2)
def _generate_workload(name: str, spans: int) -> Workload:
    return WORKLOADS[name](_SEED, spans)


@lru_cache(4)
def _create_templates(workload: str, packaging: str, spans: int) -> list[RequestTemplate]:
    return PACKAGINGS[packaging](_generate_workload(workload, spans))


@lru_cache(None)
def expected_results(workload: str, spans: int) -> ExpectedResults:
    """Return the results that the query API must return for one cycle of a workload."""
    return _generate_workload(workload, spans).expected


def identity(body: bytes) -> bytes:
    return body


def gzip(body: bytes) -> bytes:
    return igzip.compress(body, 1)


def generate_requests(
    templates: Sequence[RequestTemplate],
    *,
    seed: int = 1,
    compress: Callable[[bytes], bytes] = identity,
    repeat_every: int = 0,
) -> Iterator[Request]:
    """Generate an endless stream of requests with current timestamps.

    repeat_every: repeat every n-th request, ten requests later, as a client does after a lost response.
    """
    rng = np.random.default_rng(seed)
    repeats: deque[tuple[int, bytes]] = deque()
    number = 0
    while True:
        mask, start = IdMask.random(rng), time.time_ns() - WINDOW
        for template in templates:
            number += 1
            body = compress(template.render(mask, start))
            if repeat_every and not number % repeat_every:
                repeats.append((number + _REPEAT_DELAY, body))
            yield Request(body, template.fingerprint(mask))
            while repeats and repeats[0][0] <= number:
                yield Request(repeats.popleft()[1], Fingerprint())


def take(requests: Iterator[Request], spans: int) -> list[Request]:
    """Take requests from a stream until they contain at least `spans` spans."""
    selected: list[Request] = []
    while spans > 0:
        selected.append(next(requests))
        spans -= selected[-1].fingerprint.spans
    return selected
