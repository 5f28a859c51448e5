"""The series `request_metrics_unusual_errors`: the error ratio of services that send request metrics, but no spans.

`accounts` has failed 10 % of its requests in the last day. Of the 600 in the last five minutes, 100 failures would be
no news, but 360 are, so the series gets 0.6. While the alert fires, the day before the alert remains the comparison,
however long the outage lasts. Below 15 %, the series gets 0, which ends the alert.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

import orjson
from spanhouse_query.interface.metric_sources import HAS_POINTS, points_from
from spanhouse_query.interface.series import METRIC_NAME, Steps
from spanhouse_query.interface.tenant_data import RequestContext, TenantQueries
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS
from spanhouse_storage.semantics.conventions import HTTP_STATUS, RPC_STATUS, RPC_SYSTEM
lazy from spanhouse_native import has_request_failed

from spanhouse_alerting.evaluation.catalogue import read_series_version
from spanhouse_alerting.evaluation.promql import evaluate_in_context
from spanhouse_alerting.evaluation.recording import Sample, store_series
from spanhouse_alerting.records.alert import Alert

_METRICS = ["http.server.request.duration", "http.server.duration", "rpc.server.duration", "rpc.server.call.duration"]
_SENDERS_SQL = f"""
SELECT DISTINCT service::String AS name, metric, type = 'exponential_histogram' AS is_exponential
FROM metric_series WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND {HAS_POINTS}
"""
_OUTCOME_LABELS = ("error.type", *HTTP_STATUS, *RPC_STATUS, *RPC_SYSTEM)
_GROUPING = ", ".join(f'"{name}"' for name in ("spanhouse_service", "spanhouse_environment", *_OUTCOME_LABELS))
_MAX_NAMED_SERVICES = 200  # ClickHouse limits the size of a parameter
_MIN_FAILURES = 10
# The window is five minutes long, and a rise takes some more to show.
_BASELINE_GAP = 10 * MINUTE_MS
# With twice this ratio, most requests fail, which is never usual. It also stands in for a missing history.
_MAX_USUAL = 0.25


class _Histogram(NamedTuple):
    metric: str
    is_exponential: bool


class _Service(NamedTuple):
    name: str
    environment: str


@dataclass(slots=True)
class _Counts:
    requests: float = 0
    failures: float = 0

    @property
    def ratio(self) -> float:
        return self.failures / self.requests


class RequestMetricsJudge:
    """Compares the failures of each service with its past. The metrics of a service that has spans are never read."""

    def __init__(self, queries: TenantQueries) -> None:
        self._queries = queries
        self._minute: int | None = None
        self._hour: int | None = None
        self._traced: set[str] = set()
        self._baselines: dict[tuple[_Histogram, str, int], dict[_Service, _Counts]] = {}

    async def update(self, now: int, alerts: Iterable[Alert]) -> None:
        """Store the current ratios, unless this was tried in the same minute. Raises one of QUERY_ERRORS."""
        if self._minute == now // MINUTE_MS:
            return
        if self._hour != now // HOUR_MS:
            self._traced, self._baselines = set(), {}
        self._minute, self._hour = now // MINUTE_MS, now // HOUR_MS
        starts = {
            _Service(alert.labels.get("service", ""), alert.labels.get("environment", "")): alert.active_at
            for alert in alerts
            if alert.name == "RequestMetricsFailing" and alert.state != "resolved"
        }
        ratios: dict[_Service, float] = {}
        with self._queries.context(now) as context:
            for histogram, names in (await self._find_untraced(context, now)).items():
                for service, recent in (await _count(context, histogram, names, "5m", now)).items():
                    if service in starts or recent.failures >= _MIN_FAILURES:
                        usual = await self._read_usual(context, histogram, service, starts.get(service, now))
                        ratio = recent.ratio if _is_unusual(recent, usual, has_alert=service in starts) else 0
                        ratios[service] = max(ratio, ratios.get(service, 0))
        samples: list[Sample] = [
            ({METRIC_NAME: "request_metrics_unusual_errors", "service": name, "environment": environment}, now, ratio)
            for (name, environment), ratio in ratios.items()
            if ratio or (name, environment) in starts
        ]
        if samples:
            await store_series(self._queries.store, self._queries.tenant, samples)

    async def _find_untraced(self, context: RequestContext, now: int) -> dict[_Histogram, set[str]]:
        """Return the services that send each histogram, and have had no spans of requests for a day."""
        version, reader = await read_series_version(context), context.reader
        load = partial(reader.rows, _SENDERS_SQL, metrics=_METRICS, points_from=points_from(reader, version.start))
        senders = await context.cache.read("senders of request metrics", load, version=version.value)
        if names := {row["name"] for row in senders} - self._traced:
            selector = f"spanhouse_service_requests_total{{service=~{_match_any(names, '(.*/)?')}}}"
            traced = await evaluate_in_context(
                context, f"sum by (service) (increase({selector}[1d])) > 0", Steps.at(now)
            )
            # Services with equal names are stored as namespace/name, but their metrics are not.
            self._traced |= {name for own in traced.labels for name in (own["service"], own["service"].split("/")[-1])}
        untraced = defaultdict(set)
        for row in senders:
            if row["name"] not in self._traced:
                untraced[_Histogram(row["metric"], bool(row["is_exponential"]))].add(row["name"])
        return untraced

    async def _read_usual(self, context: RequestContext, histogram: _Histogram, service: _Service, start: int) -> float:
        """Return the error ratio of the day before a time."""
        end = (start - _BASELINE_GAP) // _BASELINE_GAP * _BASELINE_GAP  # rounded, so that it serves for a while
        if (key := (histogram, service.name, end)) not in self._baselines:
            self._baselines[key] = await _count(
                context, histogram, {service.name.split("/")[-1], service.name}, "1d", end
            )
        counts = self._baselines[key].get(service)
        return min(counts.ratio, _MAX_USUAL) if counts and counts.requests >= _MIN_FAILURES else _MAX_USUAL


def _is_unusual(recent: _Counts, usual: float, *, has_alert: bool) -> bool:
    """Return whether failures have doubled, by three standard deviations. An alert continues down to half of that."""
    if has_alert:
        return recent.ratio > 1.5 * usual
    return recent.ratio > 2 * min(usual + 1.5 * math.sqrt(usual / recent.requests), _MAX_USUAL)


async def _count(
    context: RequestContext, histogram: _Histogram, names: Collection[str], window: str, end: int
) -> dict[_Service, _Counts]:
    """Return the counts of those of some services that had requests in a window."""
    suffix, function = ("", "histogram_count") if histogram.is_exponential else ("_count", "")
    selector = f'{{"{histogram.metric}{suffix}", service_name=~{_match_any(names)}}}'
    expr = f"sum by ({_GROUPING}) ({function}(increase({selector}[{window}]))) > 0"
    matrix = await evaluate_in_context(context, expr, Steps.at(end))
    counts: defaultdict[_Service, _Counts] = defaultdict(_Counts)
    for labels, requests in zip(matrix.labels, matrix.values[:, 0].tolist(), strict=True):
        name = labels.get("spanhouse_service", "")
        if name in names or name.split("/")[-1] in names:
            own = counts[_Service(name, labels.get("spanhouse_environment", ""))]
            own.requests += requests
            own.failures += requests if has_request_failed(dict(labels)) else 0
    return dict(counts)


def _match_any(names: Collection[str], prefix: str = "") -> str:
    """Return a PromQL string with a regular expression for some names. If they are many, it matches others too."""
    escaped = ("".join(f"\\{own}" if own in r"\.+*?()|[]{}^$" else own for own in name) for name in sorted(names))
    return orjson.dumps(f"{prefix}({'|'.join(escaped)})" if len(names) <= _MAX_NAMED_SERVICES else ".*").decode()
