"""A store that has received thin data for many days, and has lost what its retention does not keep.

Each day, one new pod of `web` runs from midnight to midnight (UTC), and sends these metrics four times an hour:

    stock       gauge, always 40                  wait     histogram, 4 measurements of 0.5 s in each point
    orders      counter, one a second             size     exponential histogram of deltas, 4 measurements in each point
    refunds     counter of deltas, 3 a point      pause    summary, 4 measurements in each point
    k8s.pod.cpu.usage   gauge, always 0.5

At noon it gets REQUESTS requests, of which the first fails. Each writes a log record and calls `billing`, which queries
the database `ledger` and sends a message to `mailer` through the queue `receipts`. The other pods of the day belong to
`worker`. They live only at noon, and send one span, one log record and one point of `jobs`.

The version of all services changes each week, and the second route of `web` each month. The data ends at the last
midnight. Times are Unix nanoseconds.
"""

from __future__ import annotations

import tempfile
import time
import uuid
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

import anyio
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    Metric,
    SummaryDataPoint,
)
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges import tasks, tiers
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup import counter_minutes, numbers
from spanhouse_collector.metric_rollup.fragments import DAYS, FIVE_MINUTES, HOURS
from spanhouse_collector.metric_rollup.histograms import HISTOGRAM_KINDS, roll_up_histograms
from spanhouse_runtime.units import DAY_NS, DAY_S, HOUR_NS, MILLISECOND_NS, MINUTE_NS, SECOND_NS
from spanhouse_storage import Retention, Store
from spanhouse_storage.engine.interface import LOGS, METRICS, TRACES, Signal
from spanhouse_storage.retention.periods import ttl_clauses

from tests.support import metrics
from tests.support.logs import ERROR, INFO, logs_request, logs_segment, record
from tests.support.spans import frame, key_values, request, span

REQUESTS = 4
POINT_INTERVAL = 15 * MINUTE_NS
NOON = 12 * HOUR_NS
DEFAULT_RETENTION = Retention()
# One insert may write to 100 partitions, and most tables have one for each day.
_DAYS_PER_BATCH = 50

_PUBLISH_ROLLUPS = """
INSERT INTO metric_rolled (tenant, seconds, until, seen)
SELECT {tenant:String}, {seconds:UInt32}, toDateTime(arrayJoin({ends:Array(UInt32)}), 'UTC'), now64(3) + 1
"""
_AGE_ARRIVALS = "ALTER TABLE metric_arrivals UPDATE arrived = until WHERE true SETTINGS mutations_sync = 1"
_EXPIRED_PARTITIONS = "SELECT _partition_id AS id FROM {table} GROUP BY id HAVING max({expiry}) < now()"


@dataclass(frozen=True)
class Day:
    """The data of one day. start: its midnight."""

    start: int
    pods: int

    @property
    def number(self) -> int:
        return self.start // DAY_NS

    @property
    def version(self) -> str:
        return f"1.{self.number // 7}"

    @property
    def route(self) -> str:
        return f"/campaign-{self.number // 30}"

    def resource(self, service: str, pod: int = 0) -> dict[str, str]:
        name = f"{service}-{self.number}-{pod}"
        return {
            "service.version": self.version,
            "service.instance.id": name,
            "deployment.environment.name": "production",
            "k8s.namespace.name": "shop",
            "k8s.pod.name": name,
            "k8s.pod.uid": f"uid-{name}",
        }

    def span_frames(self, tenant: str) -> Iterator[bytes]:
        noon = self.start + NOON
        senders = [(service, 0, item) for index in range(REQUESTS) for service, item in self._trace(index)]
        senders += [("worker", pod, span("job", kind=Span.SPAN_KIND_SERVER, start=noon)) for pod in range(1, self.pods)]
        for service, pod, item in senders:
            export = request({service: [item]})
            export.resource_spans[0].resource.attributes.extend(key_values(self.resource(service, pod)))
            yield frame(export.SerializeToString(), tenant=tenant, received_at=noon + 10 * SECOND_NS)

    def log_frames(self, tenant: str) -> Iterator[bytes]:
        noon = self.start + NOON
        records = [
            record(f"order {index} handled", at=noon + index * SECOND_NS, severity=INFO if index else ERROR)
            for index in range(REQUESTS)
        ]
        exports = [logs_request({"web": records}, resource=self.resource("web"))]
        exports += [
            logs_request({"worker": [record("job done", at=noon)]}, resource=self.resource("worker", pod))
            for pod in range(1, self.pods)
        ]
        yield logs_segment(exports, tenant=tenant, received_at=noon + 10 * SECOND_NS)

    def metric_frames(self, tenant: str) -> Iterator[bytes]:
        # One request, because a series counts as last seen in the first request of a segment that has it.
        points = [metric for count in range(1, DAY_NS // POINT_INTERVAL + 1) for metric in self._metrics(count)]
        export = metrics.metrics_request({"web": points}, resource=self.resource("web"))
        yield metrics.metrics_segment([export], tenant=tenant, received_at=self.start + DAY_NS)
        noon = self.start + NOON
        jobs = metrics.counter("jobs", metrics.number(1, at=noon, started=noon - MINUTE_NS), unit="")
        exports = [
            metrics.metrics_request({"worker": [jobs]}, resource=self.resource("worker", pod))
            for pod in range(1, self.pods)
        ]
        yield metrics.metrics_segment(exports, tenant=tenant, received_at=noon)

    def _trace(self, index: int) -> list[tuple[str, Span]]:
        def child(name: str, parent: Span, kind: Span.SpanKind.ValueType, attributes: dict[str, str]) -> Span:
            start, end = parent.start_time_unix_nano + MILLISECOND_NS, parent.end_time_unix_nano - MILLISECOND_NS
            return span(name, parent=parent, kind=kind, start=start, duration=end - start, attributes=attributes)

        route = self.route if index % 2 else "/order"
        root = span(
            f"GET {route}",
            kind=Span.SPAN_KIND_SERVER,
            start=self.start + NOON + index * SECOND_NS,
            duration=100 * MILLISECOND_NS,
            error=index == 0,
            attributes={"http.request.method": "GET", "http.route": route},
        )
        if index == 0:
            exception = key_values({"exception.type": "TimeoutError", "exception.message": "no answer"})
            root.events.add(name="exception", time_unix_nano=root.end_time_unix_nano, attributes=exception)
        call = child("POST", root, Span.SPAN_KIND_CLIENT, {"server.address": "billing"})
        charge = child("charge", call, Span.SPAN_KIND_SERVER, {})
        database = {"db.system.name": "postgresql", "db.namespace": "ledger", "db.query.text": "SELECT * FROM orders"}
        query = child("SELECT", charge, Span.SPAN_KIND_CLIENT, database)
        queue = {"messaging.system": "kafka", "messaging.destination.name": "receipts"}
        send = child("send receipts", charge, Span.SPAN_KIND_PRODUCER, queue)
        process = child("process receipts", send, Span.SPAN_KIND_CONSUMER, queue)
        return [
            ("web", root),
            ("web", call),
            *(("billing", item) for item in (charge, query, send)),
            ("mailer", process),
        ]

    def _metrics(self, count: int) -> list[Metric]:
        """Return a point of each metric of the pod, so many intervals after midnight."""
        at = self.start + count * POINT_INTERVAL
        previous = at - POINT_INTERVAL
        total = {"time_unix_nano": at, "start_time_unix_nano": self.start, "count": 4 * count, "sum": 2.0 * count}
        size = ExponentialHistogramDataPoint(
            time_unix_nano=at, start_time_unix_nano=previous, count=4, sum=6, positive={"bucket_counts": [4]}
        )
        orders = metrics.number((at - self.start) // SECOND_NS, at=at, started=self.start)
        refunds = metrics.number(3, at=at, started=previous)
        return [
            metrics.gauge("stock", metrics.number(40, at=at), unit=""),
            metrics.gauge("k8s.pod.cpu.usage", metrics.number(0.5, at=at), unit="{cpu}"),
            metrics.counter("orders", orders, unit=""),
            metrics.counter("refunds", refunds, unit="", temporality=metrics.DELTA),
            metrics.histogram("wait", HistogramDataPoint(**total, explicit_bounds=[1], bucket_counts=[4 * count, 0])),
            metrics.exponential_histogram("size", size, unit="By"),
            metrics.summary("pause", SummaryDataPoint(**total, quantile_values=[{"quantile": 0.5, "value": 0.5}])),
        ]


def build_aged_store(
    store: Store,
    *,
    days: int = 400,
    pods_per_day: int = 3,
    tenant: str = "default",
    retention: Retention = DEFAULT_RETENTION,
) -> list[Day]:
    """Fill an empty store that has no retention yet, roll its data up, and return the days, the oldest first.

    Each expired row is deleted, although ClickHouse would keep it until its whole part has expired.
    """
    end = time.time_ns() // DAY_NS * DAY_NS
    history = [Day(start, pods_per_day) for start in range(end - days * DAY_NS, end, DAY_NS)]
    for first in range(0, days, _DAYS_PER_BATCH):
        batch = history[first : first + _DAYS_PER_BATCH]
        _insert(store, TRACES, (item for day in batch for item in day.span_frames(tenant)))
        _insert(store, LOGS, (item for day in batch for item in day.log_frames(tenant)))
        _insert(store, METRICS, (item for day in batch for item in day.metric_frames(tenant)))
        since, until = batch[0].start // SECOND_NS, batch[-1].start // SECOND_NS + DAY_S
        _roll_up_metrics(store, tenant, since, until, retention)
        anyio.run(_roll_up_edges, store, days)
        _drop_expired_partitions(store, retention)
    store.command(_AGE_ARRIVALS)
    _set_retention(store, retention)
    return history


def _insert(store: Store, signal: Signal, frames: Iterable[bytes]) -> None:
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, uuid.uuid4().hex)
        path.write_bytes(b"".join(frames))
        store.insert_segment(path, path.name, signal)


def _roll_up_metrics(store: Store, tenant: str, since: int, until: int, retention: Retention) -> None:
    """Run the collector's statements for many days at once. Its job would run them for each hour."""
    statements = [
        numbers.roll_up_points("metric_numbers"),
        numbers.roll_up_tier(HOURS, FIVE_MINUTES),
        numbers.roll_up_tier(DAYS, HOURS),
    ]
    for kind in HISTOGRAM_KINDS:
        for tier, finer in ((FIVE_MINUTES, f"metric_{kind.type}s"), (HOURS, FIVE_MINUTES), (DAYS, HOURS)):
            statements += roll_up_histograms(kind, tier, finer, "false")
    now = time.time_ns()
    parameters = {"tenant": tenant, "seen": now // MILLISECOND_NS, "slices": 1, "slice": 0}
    for sql in statements:
        store.command(sql, {**parameters, "since": since, "until": until})
    for hour in range(since, until, HOURS.seconds):
        if hour + HOURS.seconds > now // SECOND_NS - retention.minutes:  # this statement takes only one hour
            store.command(
                counter_minutes.roll_up_points("metric_numbers"),
                {**parameters, "since": hour, "until": hour + HOURS.seconds},
            )
    for tier in (HOURS, DAYS):
        ends = list(range(since + tier.seconds, until + 1, tier.seconds))
        store.command(_PUBLISH_ROLLUPS, {"tenant": tenant, "seconds": tier.seconds, "ends": ends})


async def _roll_up_edges(store: Store, days: int) -> None:
    seconds = (days + 2) * DAY_S
    config = RollupConfig(retention=Retention(spans=seconds, minutes=seconds, hours=seconds))
    rollup = EdgeRollup(store, config, anyio.CapacityLimiter(1), CollectorMetrics(CollectorRegistry()))
    # Separate statements for each day would take most of the time.
    steps = [(tier, finer, seconds) for tier, finer, _ in tiers._STEPS]
    with patch.object(tasks, "_MAX_WINDOW", seconds), patch.object(tiers, "_STEPS", steps):
        await rollup.step()


def _drop_expired_partitions(store: Store, retention: Retention) -> None:
    for table, expiry in ttl_clauses(retention).items():
        if expiry and (partitions := store.rows(_EXPIRED_PARTITIONS.format(table=table, expiry=expiry))):
            drops = ", ".join(f"DROP PARTITION ID '{partition['id']}'" for partition in partitions)
            store.command(f"ALTER TABLE {table} {drops}")


def _set_retention(store: Store, retention: Retention) -> None:
    """Delete the expired rows, and set the TTL rules. `apply_retention` would wait for one table after the other."""
    for table, expiry in ttl_clauses(retention).items():
        if expiry:
            store.command(f"ALTER TABLE {table} MODIFY TTL {expiry} SETTINGS materialize_ttl_after_modify = 0")
        if expiry and store.rows(f"SELECT 1 AS one FROM {table} WHERE {expiry} < now() LIMIT 1"):
            store.command(f"ALTER TABLE {table} DELETE WHERE {expiry} < now() SETTINGS mutations_sync = 0")
    while store.rows("SELECT 1 AS one FROM system.mutations WHERE database = currentDatabase() AND NOT is_done"):
        time.sleep(0.1)
