"""The reads of the race: the path of each for Spanhouse and for the peer, and whether their answers agree."""

import json
import random
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import NamedTuple
from urllib.parse import urlencode

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from benchmarks.load.requests import Request

_HIDDEN_SECONDS = 40  # the peer does not show the last 30 seconds
_LIMIT = 20

Paths = tuple[str, str]


class Read(NamedTuple):
    name: str
    create_paths: Callable[[], Paths]
    agree: Callable[[bytes, bytes], bool]


class Reads:
    """Creates reads of the data that was sent. No trace is read twice, so that no cache has it."""

    def __init__(self) -> None:
        self._random = random.Random(1)
        self._traces: deque[str] = deque()
        self._services: list[str] = []

    def observe(self, requests: Iterable[Request]) -> Iterator[Request]:
        """Pass requests on, and remember a trace and a service of each second."""
        next_due = 0.0
        for request in requests:
            if (request.due or 0) >= next_due:
                spans = ExportTraceServiceRequest.FromString(request.body).resource_spans[0]
                self._traces.append(spans.scope_spans[0].spans[0].trace_id.hex())
                attributes = {item.key: item.value.string_value for item in spans.resource.attributes}
                self._services.append(attributes["service.name"])
                next_due += 1
            yield request

    def list_all(self) -> list[Read]:
        slow_errors = {"tags": '{"error":"true"}', "minDuration": "10ms"}
        status_500 = {"tags": '{"http.response.status_code":"500"}'}
        return [
            Read("trace by id", lambda: _jaeger(f"traces/{self._traces.popleft()}"), _have_same_traces),
            Read("newest 20 traces of a service", self._search, _have_similar_traces),
            Read("the same until now", partial(self._search, 0), _have_full_pages),
            Read("slow errors", partial(self._search, _HIDDEN_SECONDS, **slow_errors), _have_similar_traces),
            Read("status 500", partial(self._search, _HIDDEN_SECONDS, **status_500), _have_similar_traces),
            Read("absent value", self._search_absent_value, _have_similar_traces),
            Read("p95 by minute", self._latency, _have_minutes),
            Read("map until two minutes ago", partial(_dependencies, 120), _have_same_edges),
            Read("map until now", partial(_dependencies, 0), _have_same_edges),
        ]

    def _search(self, age: int = _HIDDEN_SECONDS, **conditions: str) -> Paths:
        end, service = int((time.time() - age) * 10**6), self._random.choice(self._services)
        return _jaeger("traces", service=service, start=end - 3600 * 10**6, end=end, limit=_LIMIT, **conditions)

    def _search_absent_value(self) -> Paths:
        return self._search(tags=json.dumps({"url.path": f"/none/{self._random.random()}"}))

    def _latency(self) -> Paths:
        end, service = int(time.time() - _HIDDEN_SECONDS) // 60 * 60, self._random.choice(self._services)
        ours = {"service": service, "from": end - 3600, "to": end, "step": "1m", "percentiles": 95}
        spans = f'{{"resource_attr:service.name"="{service}"}} kind:=2'
        theirs = {"query": f"{spans} | stats by (_time:1m) quantile(0.95, duration)", "start": end - 3600, "end": end}
        return f"/api/v1/latency?{urlencode(ours)}", f"/select/logsql/query?{urlencode(theirs)}"


def _jaeger(route: str, **parameters: str | int) -> Paths:
    path = f"/api/{route}?{urlencode(parameters)}"
    return path, f"/select/jaeger{path}"


def _dependencies(age: int) -> Paths:
    return _jaeger("dependencies", endTs=int((time.time() - age) * 1000), lookback=3_600_000)


def _list_spans(answer: bytes) -> dict[str, set[str]]:
    traces = json.loads(answer)["data"] or ()
    return {trace["traceID"]: {span["spanID"] for span in trace["spans"]} for trace in traces}


def _have_same_traces(ours: bytes, theirs: bytes) -> bool:
    return _list_spans(ours) == _list_spans(theirs) != {}


def _have_similar_traces(ours: bytes, theirs: bytes) -> bool:
    # The programs sort by different times, so they need not select the same traces.
    first, second = _list_spans(ours), _list_spans(theirs)
    return len(first) == len(second) and all(first[trace] == second[trace] for trace in first.keys() & second.keys())


def _have_full_pages(ours: bytes, theirs: bytes) -> bool:
    return len(_list_spans(ours)) == len(_list_spans(theirs)) == _LIMIT


def _have_minutes(ours: bytes, theirs: bytes) -> bool:
    return bool(json.loads(ours)["series"] and theirs.strip())


def _have_same_edges(ours: bytes, theirs: bytes) -> bool:
    # The peer does not show the callers of root spans.
    first, second = (
        {(edge["parent"], edge["child"]) for edge in json.loads(answer)["data"] if edge["parent"] != "user"}
        for answer in (ours, theirs)
    )
    return first == second != set()
