"""The rows that pages and periodic jobs of a running process read from 3 and from 30 days of data."""

import re
import time
from collections import Counter
from functools import partial

import pytest
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_alerting.commits.quotes import read_incident_examples
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_monitors.leader import Leader
from spanhouse_monitors.monitors import Monitors
from spanhouse_query import QueryConfig
from spanhouse_query.important_traces.archiver import Archiver
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from tests.query.service import running_service
from tests.server.stored_days import (
    DATABASE,
    QUEUE,
    SERVICES,
    add_ended_pods,
    copy_to_earlier_days,
    send_traffic,
    use_small_granules,
)
from tests.support.clock import NOW, Clock, using_clock
from tests.support.page_requests import page_requests

pytestmark = pytest.mark.slow

# Granules end at other rows, and some statements compare with the same hour of earlier days.
TOLERATED_ROWS = 200
# The statements that may read more, as patterns of "page or job: statement".
READS_OF_HISTORY = (
    # A trace id has no time, so the search reads a granule for each day of `retention_spans`.
    r"(Trace|important traces): .* FROM trace_index ",
    # Late data can change any hour. These find it in the counts of hours, or in the progress of rollups.
    r"(Errors|important traces): .* sum\((r.)?spans\) AS .* FROM red_1h ",
    r"rollup of edges: SELECT .* FROM edge_versions_",
    r"rollup of metrics: SELECT .* FROM metric_rolled ",
    # Which services and operations ever existed, and since when, from one row for each operation and day.
    r".*(min\((r.)?first_seen\)|groupUniqArray\(service::String\)).* FROM red_1d ",
    # The roles of services come from one row for each operation and day, in the partitions of one or two months.
    r".* AS sidecar_days, .* FROM red_1d .* toStartOfMonth\(day\) >= ",
    # A new alert gets its team and environment from three days of resources, whose table is not ordered by time.
    r"rules.*: .* AS is_explicit FROM resources ",
    # Insights compare three weeks of hourly rollups.
    r"Insights: .* FROM (red_1h|metric_series) ",
    # Series that have ended are read up to a month, because that is the size of their partitions.
    r"(Metrics|Instances|rollup of metrics|rules.*): .* FROM metric_series ",
)


@pytest.fixture
def clock(monkeypatch):
    clock = Clock(NOW)
    monkeypatch.setattr(time, "time_ns", clock)
    monkeypatch.setattr(time, "time", lambda: clock.now / SECOND_NS)
    return clock


def create_jobs(store, monitors):
    rollup_arguments = store, RollupConfig(), CapacityLimiter(1), CollectorMetrics(CollectorRegistry())
    alerting = Alerting(store, AlertingOptions(monotonic=lambda: 0), CollectorRegistry())
    leader = Leader(monitors, alerting, monotonic=lambda: 0)
    return {
        "rollup of edges": EdgeRollup(*rollup_arguments).step,
        "rollup of metrics": MetricRollup(*rollup_arguments).step,
        "important traces": Archiver(store, QueryConfig(), read_incident_examples).step,
        "rules, analyses and new exceptions": alerting.step,
        "lease of monitors": leader.take_lease,
        "checks": monitors.catalogue.refresh,
        "forecasts": leader.forecast_nodes,
    }


def measure(store, folder, add_history, clock, rows_read):
    """Return the rows that each job and page reads after new data, by its name and statement."""
    clock.now = NOW
    use_small_granules(store)
    monitors = Monitors(store, QueryConfig(), None, is_only_process=True)
    endpoints = monitors.endpoints(lambda: None)
    with running_service(store, folder, more_endpoints=endpoints) as service, using_clock(clock):
        call = service.client.portal.call
        work = {name: partial(call, step) for name, step in call(create_jobs, store, monitors).items()}
        send_traffic(service, NOW - 62 * MINUTE_NS)
        trace_id = send_traffic(service, NOW - 32 * MINUTE_NS)
        for name in ("rollup of edges", "rollup of metrics", "important traces"):
            work[name]()
        add_history(store)

        def load(urls):
            for url in urls:
                service.client.get(url).raise_for_status()

        error_ids = [group["id"] for group in service.get("/api/v1/errors")["groups"]]
        for title, urls in page_requests(SERVICES, trace_id, DATABASE, QUEUE, error_ids).items():
            work[title] = partial(load, urls)
        # A process may read everything once after its start.
        for run in work.values():
            run()
        send_traffic(service, NOW)
        clock.now += 2 * MINUTE_NS
        counts = Counter()
        for name, run in work.items():
            rows_read.clear()
            run()
            counts.update({f"{name}: {statement}": rows for statement, rows in rows_read.items()})
        return counts


def test_pages_and_jobs_do_not_read_more_from_a_longer_history(embedded_stores, tmp_path, clock, rows_read):
    counts = {}
    for days in (3, 30):
        with embedded_stores.open(tmp_path / str(days)) as store:
            counts[days] = measure(store, tmp_path, partial(copy_to_earlier_days, days=days), clock, rows_read)

    growth = {key: rows for key, rows in (counts[30] - counts[3]).items() if rows > TOLERATED_ROWS}
    assert {key: rows for key, rows in growth.items() if not re.match("|".join(READS_OF_HISTORY), key)} == {}
    assert growth, "the reads of the history show that the rows are counted"


def test_rules_overview_and_list_of_metrics_skip_the_pods_of_earlier_months(
    embedded_stores, tmp_path, clock, rows_read
):
    counts = {}
    for pods in (100, 3000):
        with embedded_stores.open(tmp_path / str(pods)) as store:
            counts[pods] = measure(store, tmp_path, partial(add_ended_pods, pods=pods), clock, rows_read)

    growth = {key: rows for key, rows in (counts[3000] - counts[100]).items() if rows > TOLERATED_ROWS}
    assert {key: rows for key, rows in growth.items() if key.startswith(("rules", "Overview", "Metrics"))} == {}
    assert growth, "other pages read all resources, which shows that the rows are counted"
