"""Each kind of analysis on a real store, from data to series, insights and alerts."""

import math
import sys
import threading
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import numpy as np
import pytest
from spanhouse_alerting.analysis import Baseline, Capacity, Count, Insight, Slo, forecast_capacity, read_budget
from spanhouse_alerting.analysis.base import STEP
from spanhouse_alerting.analysis.baseline import BaselineModel
from spanhouse_alerting.analysis.custom import installed_analyses
from spanhouse_query import QueryConfig
from spanhouse_query.metrics.series import Matrix, Steps
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MINUTE_MS
from spanhouse_storage import QueryLimits, Retention

from tests.alerting.analysis.tenant import END, NOW
from tests.support.logs import INFO, WARN, logs_request, record, store_logs
from tests.support.spans import CLIENT, MILLISECOND, SERVER, span

pytestmark = pytest.mark.anyio

SERVICE = 'shop "ü😀" \\ {{ $x }}'
DECLINED = Count(name="declined", q="payment.declined = true", group_by=["payment.provider"], max_groups=2)
DISK = Capacity(name="disk", expr="disk_ratio", limit=1, horizon="2h")


def requests(count, *, duration=1, **arguments):
    start = (END - 2 * MINUTE_MS) * MILLISECOND
    return [span(kind=SERVER, start=start, duration=duration * MILLISECOND, **arguments) for _ in range(count)]


def payment(provider, end, *, duration=1, declined=True):
    attributes = {"payment.declined": declined, "payment.provider": provider}
    return span(start=(end - duration) * MILLISECOND, duration=duration * MILLISECOND, attributes=attributes)


@pytest.mark.slow
async def test_failed_and_slow_requests_burn_budget(tenant):
    slo = Slo(name="checkout", service=SERVICE, objective=99.9, faster_than="500ms")
    spans = [*requests(90, duration=480), *requests(6, duration=520), *requests(1, error=True)]
    spans += requests(3, duration=5000, error=True)  # these count once
    call = span(kind=CLIENT, start=(END - MINUTE_MS) * MILLISECOND, error=True)
    tenant.add_spans({SERVICE: [*spans, call], "other": requests(5, error=True)})

    alerts = await tenant.firing_alerts(slo, END)
    await tenant.analyse(analyses=[slo])
    budget = await read_budget(tenant.queries, slo, NOW)

    assert {(alert.severity, alert.labels["service"]) for alert in alerts} == {
        ("critical", SERVICE),
        ("warning", SERVICE),
    }
    assert {alert.severity: alert.annotations["summary"] for alert in alerts} == {
        "critical": "checkout has used its error budget 100.0 times as fast as it may in the last hours",
        "warning": "checkout has used its error budget 100.0 times as fast as it may in the last days",
    }
    assert (budget.total, budget.errors, budget.remaining) == pytest.approx((100, 10, -99))
    assert budget.burn_rates == pytest.approx(dict.fromkeys(["5m", "30m", "1h", "2h", "6h", "1d", "3d"], 100))
    assert await tenant.values("slo:budget_remaining", NOW, "slo") == pytest.approx({"checkout": -99})
    assert tenant.summaries("exhausted") == ["checkout has used up its error budget over the last 30d"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objective", "failures", "total", "fires"),
    [
        (99.9, 1, 20, False),
        (99.999, 1, 20, False),
        (99, 3, 20, False),  # by chance in 1 of 996 windows
        (99, 4, 20, True),
    ],
)
async def test_burn_rate_alerts_only_if_it_is_significant(tenant, objective, failures, total, fires):
    slo = Slo(name="api", objective=objective, errors='calls_total{code="500"}', total="calls_total")
    for code, count in {"500": failures, "200": total - failures}.items():
        values = [0] * 20 + [count]
        await tenant.add_series({"__name__": "calls_total", "code": code}, values, step=15_000)

    assert bool(await tenant.firing_alerts(slo, END)) == fires


@pytest.mark.slow
async def test_objective_ignores_series_of_its_former_service_that_a_restart_has_not_ended(tenant):
    await tenant.firing_alerts(Slo(name="api", service="cart", objective=99), END)

    assert await tenant.firing_alerts(Slo(name="api", service="mail", objective=99), END + MINUTE_MS) == []


@pytest.mark.slow
async def test_baseline_learns_for_four_weeks_and_then_reports_drop(tenant):
    baseline = Baseline(name="orders", expr="orders")
    values = np.random.default_rng(1).normal(100, 2, 28 * DAY_MS // STEP + 20)
    values[-3:] = 50
    await tenant.add_series({"__name__": "orders", "shop": "old"}, values)
    await tenant.add_series({"__name__": "orders", "shop": "new"}, values[-100:])

    await tenant.analyse(analyses=[baseline])
    (alert,) = await tenant.firing_alerts(baseline, END + MINUTE_MS)

    assert (alert.labels["shop"], alert.annotations["summary"]) == ("old", "orders is lower than usual")
    assert tenant.summaries("learning") == ["orders is learning: 1 of 2 series are under four weeks old"]
    series = await tenant.values('{__name__=~"orders:.*"}', NOW + STEP + MINUTE_MS)
    assert 80 < series["orders:low"] < series["orders:expected"] < series["orders:high"] < 120

    for shop in ("old", "new"):
        await tenant.add_series({"__name__": "orders", "shop": shop}, [100], end=END + STEP)
    records = await tenant.analyse(NOW + STEP, analyses=[baseline])

    assert BaselineModel not in map(type, records)
    assert await tenant.firing_alerts(baseline, END + STEP + MINUTE_MS) == tenant.summaries("anomaly") == []


@pytest.mark.slow
async def test_baseline_reports_retention_that_is_too_short(tenant):
    tenant.queries = replace(tenant.queries, config=QueryConfig(retention=Retention(minutes=14 * 86_400)))

    await tenant.analyse(analyses=[Baseline(name="orders", expr="orders")])

    (summary,) = tenant.summaries("failure")
    assert "needs retention_minutes of at least 29d" in summary


def test_baseline_follows_local_time_across_daylight_saving_time():
    zone, start = ZoneInfo("Europe/Berlin"), datetime(2026, 3, 30, 5, tzinfo=UTC)
    end = int(start.timestamp()) * 1000
    history = Steps(end - 29 * DAY_MS, end - STEP, STEP)
    hours = np.array([[datetime.fromtimestamp(at // 1000, zone).hour for at in history.instants.tolist()]], float)

    model = Baseline(name="a", expr="a", location=zone)._fit(Matrix([{}], hours, hours >= 0), history)

    (expected,) = model.expected.values()
    assert list(expected[::12]) == [(start + timedelta(hours=hour)).astimezone(zone).hour for hour in range(6)]


@pytest.mark.slow
async def test_capacity_alerts_for_series_that_will_reach_limit(tenant):
    filling = np.linspace(0.1, 0.9, 81) + 0.005
    for mount, values in {"/filling": filling, "/stable": [0.99] * 81, "/new": filling[-3:]}.items():
        await tenant.add_series({"__name__": "disk_ratio", "mount": mount}, values)

    await tenant.analyse(analyses=[DISK])
    (alert,) = await tenant.firing_alerts(DISK, END + MINUTE_MS)

    assert (alert.labels["mount"], alert.annotations["summary"]) == ("/filling", "disk will probably reach 1 in 50m")
    seconds = await tenant.values("disk:seconds_to_limit", NOW + STEP + MINUTE_MS, "mount")
    assert seconds == {"/filling": 3000, "/stable": math.inf}
    assert tenant.summaries("limit likely") == ["disk may reach 1 in 50m at the earliest, most likely in 50m"]
    free = Capacity(name="free", expr="1 - disk_ratio", limit=0, horizon="2h")
    overview, insight = await forecast_capacity(tenant.queries, free, NOW)
    assert overview.values == {"series": 3, "learning": 1, "at_risk": 1}
    assert overview.summary.endswith("1 have too little history for a forecast, which needs 30m")
    assert (insight.labels, insight.end) == ({"mount": "/filling"}, END + 50 * MINUTE_MS)


@pytest.mark.slow
async def test_capacity_stays_reached_after_its_last_healthy_value_has_left_the_history(tenant):
    capacity = Capacity(name="disk", expr="disk_ratio", limit=1, horizon="15m")
    later = 24 * STEP
    for mount, values in {"/filled": [0.5] * 8 + [1] * 28, "/image": [1] * 36}.items():
        await tenant.add_series({"__name__": "disk_ratio", "mount": mount}, values, end=END + later)

    for now in (NOW, NOW + later):
        await tenant.analyse(now, analyses=[capacity])

    seconds = await tenant.values("disk:seconds_to_limit", NOW + later + MINUTE_MS, "mount")
    assert seconds == {"/filled": 0, "/image": math.inf}


@pytest.mark.slow
async def test_span_counts_once_in_minute_of_its_end(tenant):
    resent, sampled = payment("visa", END - 1), payment("amex", END + 1)
    sampled.trace_state = "ot=th:c"
    others = [payment("visa", END + MINUTE_MS, duration=10 * MINUTE_MS), payment("visa", END - 1, declined=False)]
    tenant.add_spans({"payment": [resent, sampled, *others]})
    tenant.add_spans({"payment": [resent]})

    await tenant.analyse(analyses=[DECLINED])
    await tenant.analyse(NOW + MINUTE_MS, analyses=[DECLINED], commits=False)
    # The next leader catches up in several runs.
    while await tenant.analyse(NOW + 12 * MINUTE_MS, analyses=[DECLINED]):
        pass

    totals = [await tenant.values("declined_total", END + n * MINUTE_MS, "payment_provider") for n in (-1, 0, 1, 12)]
    assert totals == [{"visa": 0}, {"visa": 1, "amex": 0}, {"visa": 1, "amex": 4}, {"visa": 2, "amex": 4}]


@pytest.mark.slow
async def test_late_span_counts_once_in_the_next_minute(tenant):
    resent = payment("visa", END - 1)
    tenant.add_spans({"payment": [resent, payment("amex", END - 50 * MINUTE_MS)]})
    await tenant.analyse(analyses=[DECLINED])

    late = [payment("visa", END - 1), payment("amex", END - 50 * MINUTE_MS), payment("amex", END - 2 * HOUR_MS)]
    tenant.add_spans({"payment": [resent, *late, payment("visa", END + MINUTE_MS + 1)]})
    await tenant.analyse(NOW + MINUTE_MS, analyses=[DECLINED], commits=False)
    for minutes in (1, 2, 3):
        await tenant.analyse(NOW + minutes * MINUTE_MS, analyses=[DECLINED])

    totals = [await tenant.values("declined_total", END + n * MINUTE_MS, "payment_provider") for n in range(4)]
    assert totals == [{"visa": 1, "amex": 0}, {"visa": 2, "amex": 1}, {"visa": 3, "amex": 1}, {"visa": 3, "amex": 1}]


@pytest.mark.slow
async def test_backlog_that_exceeds_the_memory_of_a_query_is_counted(tenant):
    count = Count(name="all", q="duration >= 0ms", group_by=["operation"], max_groups=2)
    await tenant.analyse(analyses=[count])
    tenant.add_spans({"shop": [span(name=f"job {n % 3}", start=(END + n * MINUTE_MS) * MILLISECOND) for n in range(9)]})
    store = tenant.queries.store
    await store.queries.execute(
        """INSERT INTO spans_v2 SELECT spans_v2.* REPLACE (reinterpretAsFixedString(bitNot(number)) AS span_id)
        FROM spans_v2, numbers(99999) AS copies WHERE tenant = {tenant:String}""",
        {"tenant": tenant.queries.tenant},
    )
    tenant.queries = replace(tenant.queries, pool=store.open_pool(1, QueryLimits(memory=60 << 20, seconds=300)))

    await tenant.analyse(NOW + 9 * MINUTE_MS, analyses=[count], max_seconds=600)

    assert tenant.summaries("failure") == []
    totals = await tenant.values("all_total", END + 9 * MINUTE_MS, "operation")
    assert totals == {"job 0": 300_000, "job 1": 300_000, None: 300_000}


@pytest.mark.slow
@pytest.mark.parametrize(("keys", "total"), [({}, 2), ({"max_duration": "15m"}, 1)])
async def test_span_of_any_duration_counts_unless_there_is_a_maximum(tenant, keys, total):
    durations = (9000, 3 * HOUR_MS)
    tenant.add_spans({"payment": [payment("visa", END - MINUTE_MS, duration=duration) for duration in durations]})

    await tenant.analyse(analyses=[Count(name="declined", q="payment.declined = true", **keys)])

    assert await tenant.values("declined_total", NOW) == {"declined_total": total}


@pytest.mark.slow
async def test_late_log_record_counts_once(tenant):
    count = Count(name="locks", signal="logs", q='"deadlock"')
    late = logs_request({"db": [record("deadlock", at=(END - 10 * MINUTE_MS) * MILLISECOND)]})

    await tenant.analyse(analyses=[count])
    store_logs(tenant.queries.store, late, tenant=tenant.queries.tenant)
    for minutes in (1, 2):
        await tenant.analyse(NOW + minutes * MINUTE_MS, analyses=[count])

    assert await tenant.values("locks_total", NOW + 2 * MINUTE_MS) == {"locks_total": 1}


@pytest.mark.slow
async def test_count_of_logs_has_matching_records_by_minute(tenant):
    count = Count(
        name="locks", signal="logs", q='severity >= warn and "deadlock"', group_by=["severity", "service.version"]
    )
    lines = [("a Deadlock", WARN, -1)] * 2 + [("deadlock", INFO, -1), ("other", WARN, -1), ("deadlock", WARN + 1, 0)]
    records = [record(body, severity=severity, at=(END + offset) * MILLISECOND) for body, severity, offset in lines]
    store_logs(tenant.queries.store, logs_request({"db": records}, version="7"), tenant=tenant.queries.tenant)

    for now in (NOW, NOW + MINUTE_MS):
        await tenant.analyse(now, analyses=[count])

    totals = [
        await tenant.values('locks_total{severity="warn"}', END + n * MINUTE_MS, "service_version") for n in (0, 1)
    ]
    assert totals == [{"7": 2}, {"7": 3}]


@pytest.mark.slow
async def test_groups_beyond_limit_are_counted_together(tenant):
    providers = {END - 1: "a", END + 1: "abccddd"}
    tenant.add_spans({"payment": [payment(name, end) for end, names in providers.items() for name in names]})

    for now in (NOW, NOW + MINUTE_MS):
        await tenant.analyse(now, analyses=[DECLINED])

    assert await tenant.values("declined_total", NOW + MINUTE_MS, "payment_provider") == {"a": 2, "d": 3, None: 3}
    assert tenant.summaries("overflow") == ["declined has more than 2 groups; the others are counted together"]


@pytest.mark.slow
async def test_count_waits_for_received_spans_only_if_it_is_due(tenant):
    calls = []

    async def catch_up():
        calls.append(tenant.add_spans({"payment": [payment("visa", END - 1)]}))

    for _ in range(2):
        await tenant.analyse(analyses=[DECLINED], catch_up=catch_up)

    assert (await tenant.values("declined_total", NOW), len(calls)) == ({"declined_total": 1}, 1)


@pytest.mark.slow
async def test_count_without_spans_is_zero_and_runs_once_a_minute(tenant):
    count = Count(name="failures_total", q="status = error")

    await tenant.analyse(analyses=[count])

    assert await tenant.values("failures_total", NOW) == {"failures_total": 0}
    assert await tenant.analyse(NOW + MINUTE_MS - 1, analyses=[count]) == []
    assert await tenant.analyse(NOW + MINUTE_MS, analyses=[count]) != []


@pytest.mark.slow
async def test_failure_is_insight_until_analysis_is_repaired_or_removed(tenant, caplog):
    for name in ("a", "b"):
        await tenant.add_series({"__name__": name}, [1, 1], end=END + STEP)
    broken = DISK.model_copy(update={"expr": '{__name__=~"a|b"}'})

    for now in (NOW, NOW + STEP):
        await tenant.analyse(now, analyses=[broken, DISK.model_copy(update={"name": "other"})])

    assert tenant.summaries("failure") == [
        "capacity/disk failed: expr returns series that differ only in their metric name"
    ]
    assert tenant.summaries("no data") == ["other has no series"]
    assert caplog.text.count("capacity/disk failed") == 1

    await tenant.analyse(NOW + STEP, analyses=[DISK])

    assert [insight.summary for insight in tenant.state[Insight].values()] == ["disk has no series"]
    assert await tenant.analyse(NOW + 2 * STEP - 1, analyses=[DISK]) == []


PLUGINS = """
from spanhouse_alerting.analysis import Finding

class Double:
    id, requires = "double", ["custom.metric.*"]
    def run(self, context):
        value = 2 * context.query('{"custom.metric.a"}').values[0, 0]
        context.record("double:value", value, {"source": "a"})
        yield Finding(type="trend", category="normal", summary="doubled", values={"value": value})

class Report:
    id, requires = "report", ["double"]
    def run(self, context):
        return [Finding(type="report", category="normal", summary=f"got {context.results[0].values['value']}")]

class Exit:
    id = "exit"
    def run(self, context):
        raise SystemExit(3)

class Invalid:
    id = "invalid"
    def run(self, context):
        return [Finding(type="report", category="normal", summary=None)]

class Disabled(Exit):
    id, enabled = "disabled", False

class Hang:
    id = "hang"
    def run(self, context):
        self.release.wait()
"""


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Return a function that installs a package with some of the custom analyses."""

    def install(*names):
        (tmp_path / "my_analyses.py").write_text(PLUGINS)
        (metadata := tmp_path / "my_analyses-1.dist-info").mkdir()
        (metadata / "METADATA").write_text("Name: my-analyses\nVersion: 1\n")
        entries = "".join(f"{name} = my_analyses:{name}\n" for name in names)
        (metadata / "entry_points.txt").write_text(f"[spanhouse.analyses]\n{entries}")
        monkeypatch.syspath_prepend(tmp_path)
        installed_analyses.cache_clear()
        installed_analyses()
        return sys.modules["my_analyses"]

    yield install
    sys.modules.pop("my_analyses", None)
    installed_analyses.cache_clear()


@pytest.mark.slow
async def test_custom_analyses_wait_for_requirements_and_fail_separately(tenant, install):
    install("Double", "Report", "Exit", "Invalid", "Disabled", "Missing")
    while await tenant.analyse(NOW - HOUR_MS):
        pass
    assert tenant.summaries("waiting") == ["double waits for custom.metric.*", "report waits for double"]

    await tenant.add_series({"__name__": "custom.metric.a"}, [21, 21], end=END + STEP)
    for now in (NOW, NOW + STEP):
        while await tenant.analyse(now):
            pass

    assert tenant.summaries("normal") == ["doubled", "got 42.0"]
    assert await tenant.values("double:value", NOW, "source") == {"a": 42}
    missing, exited, invalid = tenant.summaries("failure")
    assert "cannot load my_analyses:Missing" in missing
    assert exited == "exit failed: SystemExit: 3"
    assert invalid.startswith("invalid failed: ValidationError")


async def test_hanging_custom_analysis_is_abandoned_and_not_started_again(tenant, install):
    release = install("Hang").Hang.release = threading.Event()
    try:
        await tenant.analyse(max_seconds=0.01)
        assert tenant.summaries("failure") == ["hang failed: it took too long"]
        await tenant.analyse(NOW + STEP)
        assert tenant.summaries("failure") == ["hang failed: its previous run has not ended"]
    finally:
        release.set()
