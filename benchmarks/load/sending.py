"""Send requests on schedule. A request that finds no free connection is late, which counts towards its latency."""

from __future__ import annotations

import asyncio
import itertools
import threading
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from typing import Protocol

import numpy as np

from benchmarks.load.requests import Request, Scenario
from benchmarks.load.senders import ACCEPTED, RETRYABLE, SENDERS, Send
from benchmarks.load.templates import Fingerprint

_CONNECTIONS = 8
_RETRY_DELAY = 0.05


class Target(Protocol):
    @property
    def addresses(self) -> dict[str, str]:
        """HOST:PORT of the listeners `otlp_grpc` and `otlp_http`."""


@dataclass
class LoadResult:
    """Number of responses by kind, and the acknowledged spans.

    latencies: seconds from schedule to response. response_times: seconds from sending to response.
    """

    responses: Counter[str] = field(default_factory=Counter)
    acknowledged: Fingerprint = field(default_factory=Fingerprint)
    latencies: list[float] = field(default_factory=list)
    response_times: list[float] = field(default_factory=list)
    sent_spans: int = 0
    seconds: float = 0.0

    @property
    def spans_per_second(self) -> float:
        return self.acknowledged.spans / self.seconds

    @property
    def rejections(self) -> int:
        return self.responses.total() - self.responses[ACCEPTED]

    def latency_ms(self, percentile: float) -> float:
        return _percentile_ms(self.latencies, percentile)

    def response_time_ms(self, percentile: float) -> float:
        return _percentile_ms(self.response_times, percentile)


def _percentile_ms(seconds: Sequence[float], percentile: float) -> float:
    return round(float(np.percentile(seconds, percentile)) * 1000, 2) if seconds else 0.0


def send(
    target: Target,
    requests: Iterable[Request],
    transport: str,
    *,
    gzip: bool = False,
    tenant: str = "default",
    signal: str = "traces",
    connections: int = _CONNECTIONS,
    per_second: float = 0,
    seconds: float = 0,
    retry: bool = False,
) -> LoadResult:
    """Send requests over some connections, each of which has one request at a time.

    per_second: requests per second, 0 for full speed. seconds: when to stop, 0 for after the last request.
    retry: repeat requests that were rejected as retryable.
    """

    async def run() -> LoadResult:
        connect, listener = SENDERS[transport]
        async with AsyncExitStack() as stack:
            address = target.addresses[listener]
            senders = [
                await stack.enter_async_context(connect(address, gzip=gzip, tenant=tenant, signal=signal))
                for _ in range(connections)
            ]
            return await _send_all(senders, requests, per_second=per_second, seconds=seconds, retry=retry)

    return asyncio.run(run())


async def _send_all(
    senders: Sequence[Send], requests: Iterable[Request], *, per_second: float, seconds: float, retry: bool
) -> LoadResult:
    result = LoadResult()
    start = time.perf_counter()
    numbered_requests = zip(itertools.count(), requests, strict=False)
    end = start + seconds if seconds else float("inf")

    async def work(send: Send) -> None:
        for number, request in numbered_requests:
            if request.due is not None:
                due_at = start + request.due
            elif per_second:
                due_at = start + number / per_second
            else:
                due_at = time.perf_counter()
            if due_at >= end:
                return
            await asyncio.sleep(max(0.0, due_at - time.perf_counter()))
            sent_at = time.perf_counter()
            while (response := await send(request.body)) == RETRYABLE and retry:
                result.responses[RETRYABLE] += 1
                await asyncio.sleep(_RETRY_DELAY)
            answered_at = time.perf_counter()
            result.latencies.append(answered_at - due_at)
            result.response_times.append(answered_at - sent_at)
            result.sent_spans += request.fingerprint.spans
            result.responses[response] += 1
            if response == ACCEPTED:
                result.acknowledged += request.fingerprint

    await asyncio.gather(*map(work, senders))
    result.seconds = time.perf_counter() - start
    return result


class BackgroundLoad(threading.Thread):
    """Send a scenario at a constant rate until stopped. Loads with different seeds have different ids."""

    def __init__(
        self, target: Target, scenario: Scenario, spans_per_second: float, *, cycle: int, seed: int = 7
    ) -> None:
        super().__init__(name="background-load")
        self._target = target
        self._scenario = scenario
        self._requests = scenario.stream(cycle, seed)
        self._per_second = scenario.request_rate(spans_per_second, cycle)
        self._stopping = threading.Event()
        self._result = LoadResult()
        self.start()

    def run(self) -> None:
        requests = itertools.takewhile(lambda _: not self._stopping.is_set(), self._requests)
        self._result = send(self._target, requests, self._scenario.transport, per_second=self._per_second)

    def stop(self) -> LoadResult:
        self._stopping.set()
        self.join()
        return self._result
