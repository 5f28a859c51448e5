"""Fourteen days of requests and metrics with daily and weekly patterns, noise, and some faults.

    search    becomes slower each day
    checkout  fails for four hours from `unusual_night`
    cart      leaks memory, and is restarted every four days
    db        is a host whose disk /data is full in 20 days

The ten services in HEALTHY and the host web have no fault. Times are unix milliseconds.
"""

import tempfile
import uuid
from pathlib import Path

import numpy as np
from spanhouse_collector.metric_rollup import numbers
from spanhouse_collector.metric_rollup.fragments import FIVE_MINUTES, HOURS
from spanhouse_collector.metric_rollup.histograms import HISTOGRAM_KINDS, roll_up_histograms
from spanhouse_runtime.units import DAY_MS, HOUR_MS, unix_milliseconds

from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import SERVER, request, segment, span

HEALTHY = ("accounts", "ads", "catalog", "email", "gateway", "images", "payments", "reviews", "shipping", "stock")
DAYS = np.arange(14 * 24) / 24
"""For each hour, the days since the start of the history."""

_PUBLISH = """
INSERT INTO metric_rolled (tenant, seconds, until, seen)
SELECT DISTINCT tenant, 3600, until, now64(3) FROM metric_arrivals WHERE tenant = {tenant:String}
"""


def last_weekday(weekday, hour):
    """Return a time on the last such day of the week, with 0 for Monday. So each run has the same data."""
    day = unix_milliseconds() // DAY_MS - 2
    return (day - (day + 3 - weekday) % 7) * DAY_MS + hour * HOUR_MS


def unusual_night(end):
    """Return 01:00 UTC of the day before yesterday."""
    return (end // DAY_MS - 2) * DAY_MS + HOUR_MS


class GeneratedHistory:
    """Builds OTLP requests from a value for each hour before `end`."""

    def __init__(self, end, seed=0):
        self.hours = (end // HOUR_MS - DAYS.size + np.arange(DAYS.size)) * HOUR_MS
        self.random = np.random.default_rng(seed)
        is_weekend = (self.hours // DAY_MS + 3) % 7 >= 5
        daily = 1 + 0.6 * np.cos(2 * np.pi * (self.hours / HOUR_MS - 14) / 24)
        self.load = daily * np.where(is_weekend, 0.6, 1)
        self.is_unusual_night = (self.hours >= unusual_night(end)) & (self.hours < unusual_night(end) + 4 * HOUR_MS)
        self._traces, self._metrics = [], []

    def noise(self, deviation):
        return self.random.lognormal(0, deviation, DAYS.size)

    def add_requests(self, service, per_hour=30, milliseconds=80, error_ratio=0.005):
        counts = self.random.poisson(per_hour * self.load * self.noise(0.05))
        latencies = milliseconds * 1e6 * (0.85 + 0.15 * self.load) * self.noise(0.03)
        # One minute of each hour has all requests, so that few minutes are rolled up or sent upstream.
        starts = np.repeat(self.hours + HOUR_MS // 2, counts) * 10**6
        durations = np.repeat(latencies, counts) * self.random.lognormal(0, 0.4, starts.size)
        errors = self.random.random(starts.size) < np.repeat(error_ratio + 0 * DAYS, counts)
        spans = [
            span("GET /", kind=SERVER, start=int(start), duration=int(duration), error=error)
            for start, duration, error in zip(starts, durations, errors, strict=True)
        ]
        self._traces.append(request({service: spans}).SerializeToString())

    def add_metric(self, service, name, values, attributes=None, resource=None, *, kind=gauge, started=0):
        """Add a point at the end of each hour whose value is not NaN. More values divide the hours evenly."""
        count = max(np.size(values), DAYS.size)
        times = self.hours[0] + np.arange(1, count + 1) * (DAYS.size * HOUR_MS // count)
        points = [
            number(float(value), attributes, at=int(time) * 10**6, started=started * 10**6)
            for time, value in zip(times, np.broadcast_to(values, count), strict=True)
            if not np.isnan(value)
        ]
        self._metrics.append(metrics_request({service: [kind(name, *points)]}, resource=resource).SerializeToString())

    def add_host_metric(self, host, name, values, attributes=None):
        resource = {"service.instance.id": f"id-of-{host}", "host.name": host}
        self.add_metric("spanhouse-agent", name, values, attributes, resource)

    def add_disk(self, host, shares, size=500e9):
        disk = {"mountpoint": "/data"}
        self.add_host_metric(host, "system.filesystem.utilization", shares, disk)
        self.add_host_metric(host, "system.filesystem.usage", size * shares, disk | {"state": "used"})
        self.add_host_metric(host, "system.filesystem.usage", size * (1 - shares), disk | {"state": "free"})

    def add_healthy(self):
        for index, service in enumerate(HEALTHY):
            self.add_requests(service, per_hour=3 + 6 * index, milliseconds=200 - 20 * index)
            self.add_metric(service, "process.memory.usage", 300e6 * (1 + 0.1 * self.load) * self.noise(0.02))
        self.add_host_metric("web", "system.cpu.utilization", 0.3 * self.load * self.noise(0.1))
        self.add_host_metric("web", "system.memory.utilization", (0.5 + 0.1 * self.load) * self.noise(0.02))
        self.add_disk("web", 0.6 + 0.1 * (DAYS % 1))

    def add_faults(self):
        self.add_requests("search", per_hour=60, milliseconds=80 + 4 * DAYS)
        self.add_requests("checkout", per_hour=100, error_ratio=np.where(self.is_unusual_night, 0.4, 0.005))
        self.add_requests("cart")
        memory = (300e6 + 100e6 * (DAYS % 4)) * self.noise(0.01)
        for run in range(4):
            own_memory = np.where(run == DAYS // 4, memory, np.nan)
            self.add_metric("cart", "process.memory.usage", own_memory, resource={"process.pid": run})
        self.add_disk("db", 0.8 + 0.01 * (DAYS - DAYS[-1]))

    def store(self, store, tenant):
        if self._traces:
            with tempfile.TemporaryDirectory() as directory:
                path = Path(directory, "segment")
                path.write_bytes(segment(self._traces, tenant=tenant))
                store.insert_segment(path, uuid.uuid4().hex)
        if self._metrics:
            store.insert_metrics(tenant, b"".join(self._metrics))
            roll_up_history(store, tenant)


def store_history(store, tenant, end, seed=0):
    """Store the healthy and the faulty services and hosts."""
    history = GeneratedHistory(end, seed)
    history.add_healthy()
    history.add_faults()
    history.store(store, tenant)


def roll_up_history(store, tenant):
    """Run the collector's statements for all hours at once. Its job would run them for each hour."""
    now, exponential = unix_milliseconds(), HISTOGRAM_KINDS[1]
    parameters = {"tenant": tenant, "since": 0, "until": now // 1000, "seen": now, "slices": 1, "slice": 0}
    for sql in (
        numbers.roll_up_points("metric_numbers"),
        numbers.roll_up_tier(HOURS, FIVE_MINUTES),
        *roll_up_histograms(exponential, HOURS, "metric_exponential_histograms", "false"),
        _PUBLISH,
    ):
        store.command(sql, parameters)
