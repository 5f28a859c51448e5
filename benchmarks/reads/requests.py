"""What is timed: each GET route of the OpenAPI document, some more requests, the pages and the commands."""

from __future__ import annotations

import json
import re
from collections.abc import Awaitable, Callable, Iterator, Mapping
from dataclasses import dataclass
from string import Template
from typing import Any
from urllib.parse import urlsplit

from benchmarks.workloads.travel import SPANS_PER_CYCLE
from benchmarks.workloads.travel_logs import RECORDS_PER_CYCLE
from tests.support.page_requests import page_requests

# Microseconds to decompress the items of a minute: 1 for a span, 0.2 for a record, and 0.1 for a point or bucket.
# `hotels` has a 25th of the spans and records, and a metric has 1,080 series with 4 points.
_SPANS, _LOGS, _POINTS = SPANS_PER_CYCLE, RECORDS_PER_CYCLE // 5, 1080 * 4 // 10
_RANGE = "start=$start&end=$end"
_JAEGER_RANGE = "query.startTimeMin=$start&query.startTimeMax=$end"
_RATE = "sum by (job) (rate(travel_pool_items_total[5m]))"
_LATENCY = "histogram_quantile(0.95, sum by (le, job) (rate(http_server_request_duration_seconds_bucket[5m])))"
_HOTELS = '{service_name="hotels"}'

# Requests for routes that need parameters, or whose work depends on them. The number is the time for the items
# that the answer must look at, because no rollup has it. Paths are below /api/v1/ by default.
_REQUESTS = {
    "latency?q=travel.class = first": _SPANS,
    "latency/heatmap": 0,
    "latency/heatmap?service=hotels&exemplars=true": _SPANS // 25,
    "service-map": 0,
    "service-map?q=travel.class = first": _SPANS,
    "service-map/operations?client=search&server=hotels": _SPANS // 12,
    "statements?database=$database": _SPANS // 12,
    "traces": 0,
    "traces?sort=duration": _SPANS,
    "traces?q=request.id = $request": 0,
    "traces?q=travel.price > 1999.9 and travel.guests = 7": _SPANS,
    "traces/compare?trace=$trace_id": 0,
    "traces/$trace_id/linking-spans?span=$span": 0,
    "select/critical-path?service=hotels": 0,
    "select/compare?service=hotels&q=status = error": _SPANS // 25,
    "select/stacks?service=hotels": _SPANS // 25,
    "errors": 0,
    "logs": 0,
    'logs?q="$booking"': 0,
    "logs?q=duration_ms > 5000": _LOGS,
    "logs/counts": 0,
    "logs/counts?q=duration_ms > 100": _LOGS,
    "logs/patterns?service=hotels": _LOGS // 25,
    "logs/patterns": _LOGS,
    "explain?service=hotels": _SPANS // 25,
    "analyze?group_by=travel.origin&measure=p99(duration)": _SPANS,
    "analyze?signal=logs&group_by=code.line.number": _LOGS,
    "export?service=hotels": _SPANS // 25,
    "export?service=hotels&signal=logs&format=otlp": _LOGS // 25,
    "metrics/attributes?metric=$metric": 0,
    "metrics/attributes/partner/values?metric=$metric": 0,
    "metrics/promql?metric=$metric": 0,
    "metrics/query?metric=$metric&group_by=partner": _POINTS,
    "metrics/query_range?metric=$metric&group_by=partner": _POINTS,
    "metrics/query_range?metric=http.server.request.duration&aggregation=p95": _POINTS * 30,
    "metrics/trend?metric=$metric": _POINTS,
    "metrics/stream?query=sum(travel_pool_load)&lasting=1ms": 0,
    "stream?lasting=1ms": 0,
    f"/prometheus/api/v1/query?query={_RATE}": 0,
    f"/prometheus/api/v1/query_range?query={_RATE}&{_RANGE}&step=60": _POINTS,
    f"/prometheus/api/v1/query_range?query={_LATENCY}&{_RANGE}&step=60": _POINTS * 30,
    "/prometheus/api/v1/query_exemplars?query=http_server_request_duration_seconds_bucket": 0,
    "/prometheus/api/v1/series?match[]=travel_pool_load": 0,
    "/prometheus/api/v1/label/job/values": 0,
    "/prometheus/api/v1/label/__name__/values": 0,
    "/prometheus/api/v1/format_query?query=up": 0,
    "/prometheus/api/v1/parse_query?query=up": 0,
    "/api/operations?service=hotels": 0,
    "/api/traces?service=hotels&limit=20": 0,
    "/api/v3/operations?service=hotels": 0,
    f"/api/v3/traces?{_JAEGER_RANGE}&query.searchDepth=20": 0,
    f"/api/v3/trace-summaries?{_JAEGER_RANGE}": 0,
    f"/api/v3/spans?{_JAEGER_RANGE}": 0,
    "/tempo/api/search": 0,
    '/tempo/api/search?q={ resource.service.name = "search" } >> { status = error }': 0,
    "/tempo/api/metrics/query?q={} | rate() by (resource.service.name)": 0,
    "/tempo/api/metrics/query_range?q={} | rate() by (span.travel.origin)": _SPANS,
    f"/loki/api/v1/query_range?query={_HOTELS}": 0,
    '/loki/api/v1/query_range?query=sum by (level) (count_over_time({} |= "fares" [1m]))': _LOGS,
    f"/loki/api/v1/query?query=sum(count_over_time({_HOTELS}[5m]))": 0,
    "/loki/api/v1/label/service_name/values": 0,
    '/loki/api/v1/index/volume?query={service_name=~".%2B"}': 0,
    f"/loki/api/v1/detected_fields?query={_HOTELS}": 0,
    f"/loki/api/v1/detected_field/duration_ms/values?query={_HOTELS}": 0,
    f"/loki/api/v1/patterns?query={_HOTELS}": _LOGS // 25,
}
_RULE = {"name": "failures", "measure": "error_rate", "service": "hotels", "threshold": 0.05}
# POST requests that only read, with their bodies.
_PREVIEWS = {
    "alerts/preview": {"rule": _RULE},
    "alerts/replay": {"from": "$start", "group": {"name": "load", "rules": [{"alert": "A", "expr": _RATE}]}},
    "slos/preview": {"service": "hotels", "objective": 99.5},
    "privacy/preview": {"text": "- scrub: user.id"},
    "sql": {"from": "$start", "statement": "SELECT name, quantile(0.95)(duration) FROM spans GROUP BY name"},
    "deletions/preview": {"traces": ["$trace_id"]},
}
_COMMANDS = (
    *("status", "config", "explain --service hotels", "analyze --group-by service", "logs", "alerts list"),
    *("checks list", "nodes", "users list", "tokens list", "audit list", "audit verify", "compliance"),
    *("quarantine list", "services", "traces"),
)
# The values of placeholders, by the part of the path before them.
_PLACEHOLDERS = {
    **dict.fromkeys(("services", "{client}"), "hotels"),
    "attributes": "travel.origin",
    "tag": "span.travel.origin",
    "edges": "search",
    "databases": "$database",
    "queues": "bookings",
    "traces": "$trace_id",
    "errors": "$error",
    "logs": "$record",
    "dashboards": "$dashboard",
    **dict.fromkeys(("nodes", "agents"), "node-0"),
}


@dataclass(frozen=True)
class Case:
    """Requests that are timed together, or a command. scan_us: needed for the items of each minute."""

    name: str
    urls: tuple[str, ...] = ()
    scan_us: int = 0
    body: str = ""
    command: str = ""


def list_cases(paths: Mapping[str, Any], values: Mapping[str, str]) -> Iterator[Case]:
    """Yield all cases. paths: those of the OpenAPI document. values: those of `find_values`, and the times."""

    def to_url(request: str) -> str:
        return Template(request if request.startswith("/") else f"/api/v1/{request}").substitute(values)

    requests = dict(_REQUESTS)
    listed_paths = {urlsplit(to_url(request)).path for request in requests}
    for path, operations in paths.items():
        request = _fill_placeholders(path).removeprefix("/api/v1/")
        has_variants = any(re.fullmatch(re.sub("{.*?}", "[^/]+", path), listed) for listed in listed_paths)
        if "get" in operations and (not has_variants or path == "/api/v1/traces/{trace_id}"):
            requests[request] = 0
    for request, scan_us in requests.items():
        yield Case(request, (to_url(request),), scan_us)
    for request, body in _PREVIEWS.items():
        yield Case(f"POST {request}", (to_url(request),), body=Template(json.dumps(body)).substitute(values))
    pages = page_requests(["hotels"], values["trace_id"], values["database"], "bookings", [values["error"]])
    for title, urls in pages.items():
        yield Case(f"page {title}", tuple(urls))
    for command in _COMMANDS:
        yield Case(f"spanhouse {command}", command=command)


async def find_values(get: Callable[[str], Awaitable[Any]]) -> dict[str, str]:
    """Return names and ids from the store."""
    trace_id = min(trace["trace_id"] for trace in (await get("/api/v1/traces?service=hotels&to=now-1m"))["traces"])
    span = (await get(f"/api/traces/{trace_id}"))["data"][0]["spans"][0]
    record = (await get('/api/v1/logs?q="quoted"&to=now-1m&limit=1'))["logs"][0]
    return {
        "trace_id": trace_id,
        "span": span["spanID"],
        "request": next(json.dumps(tag["value"]) for tag in span["tags"] if tag["key"] == "request.id"),
        "record": record["id"],
        "booking": record["body"].split()[5],
        "database": "postgresql:travel0",
        "metric": "travel.pool.items",
        "error": min(group["id"] for group in (await get("/api/v1/errors?service=hotels"))["groups"]),
        "dashboard": (await get("/api/v1/dashboards"))["dashboards"][0]["id"],
    }


def _fill_placeholders(path: str) -> str:
    parts = path.split("/")
    pairs = zip(["", *parts], parts, strict=False)
    return "/".join(_PLACEHOLDERS.get(before, "none") if "{" in part else part for before, part in pairs)
