import re

import anyio
import pytest
from spanhouse_monitors.weekly_report import sections
from spanhouse_monitors.weekly_report.sections import Limits
from spanhouse_monitors.weekly_report.week import Week
from spanhouse_runtime.units import DAY_MS, MINUTE_MS
from spanhouse_storage import StoreUnavailable

from tests.monitors.weekly_report.reporting import MONDAY, create_reports, store_eventful_week
from tests.query.service import fresh_tenant
from tests.support.history import DAYS, GeneratedHistory
from tests.support.recounts import record_recount

pytestmark = [pytest.mark.anyio, pytest.mark.slow]


@pytest.fixture(scope="module")
def tenant(shared_store, tmp_path_factory):
    tenant = fresh_tenant()
    anyio.run(store_eventful_week, shared_store, tenant, tmp_path_factory.mktemp("week"))
    return tenant


async def read(store, tenant, entries=10, now=MONDAY + 2 * DAY_MS, end=MONDAY):
    reports = create_reports(store, lambda: now)
    await reports.alerting.refresh()
    week = Week.last_complete(reports.schedule(tenant), end).so_far(now)
    report = await reports.create(tenant, week, Limits(entries, 600))
    return {section.title: section for section in report.sections}


def lines(section):
    return [f"{entry.state} {entry.title}: {entry.text}" for entry in section.entries]


async def test_each_section_has_what_happened_in_the_week(shared_store, tenant):
    report = await read(shared_store, tenant)
    assert report["SLOs"].summary == "1 missed, 1 unknown, 1 met."
    missed, idle, met = lines(report["SLOs"])
    assert re.match(r"failing checkout: (89|90)\.\d+% of 4,\d+ requests .*; 0% of the budget for 30d", missed)
    assert idle == "unknown idle: no requests"
    assert re.match(r"ok catalog: 100% of .*; 100% of the budget", met)
    [incident] = report["Incidents"].entries
    assert re.fullmatch(r"critical, began Fri \d+ \w+ 00:00, lasted 1h\.", incident.text)
    assert "ledger" in incident.cause
    assert lines(report["Uptime"]) == [
        "failing shop: 99.107% up, down for 1h30m",
        "unknown new: 100% up; no results for 85.7% of the week",
        "ok blog: 100% up",
    ]
    errors, latency = lines(report["Regressions"])
    assert errors.startswith("warning checkout: errors 0% → ")
    assert re.fullmatch(r"warning search: p95 1\d\d ms → [34]\d\d ms", latency)
    [release] = lines(report["Releases"])
    assert release.startswith("info search: 1.1 → 2.0, Wed")
    assert any("/data" in line for line in lines(report["Insights"]))


async def test_current_week_is_judged_by_the_time_that_has_passed(shared_store, tenant):
    report = await read(shared_store, tenant, now=MONDAY - 2 * DAY_MS + 7 * MINUTE_MS + 123)
    assert all(section.known for section in report.values())
    assert lines(report["Uptime"]) == ["failing shop: 98.751% up, down for 1h30m", "ok blog: 100% up"]


async def test_week_that_has_just_begun_can_be_read(shared_store, tenant):
    report = await read(shared_store, tenant, now=MONDAY - 7 * DAY_MS)
    assert [title for title, section in report.items() if "failed" in section.summary] == []


async def test_tenant_without_data_has_only_unknown_sections(shared_store, tenant):
    report = await read(shared_store, fresh_tenant())
    assert [(section.known, section.entries) for section in report.values()] == [(False, [])] * 6


async def test_week_before_the_first_data_has_no_known_releases(shared_store, tenant):
    report = await read(shared_store, tenant, end=MONDAY - 14 * DAY_MS)
    assert report["Releases"].summary == "Unknown: no service reported service.version in this week."


async def test_week_with_one_version_has_no_releases(shared_store, tenant):
    report = await read(shared_store, tenant, now=MONDAY - 10 * DAY_MS, end=MONDAY - 7 * DAY_MS)
    assert report["Releases"].summary == "None recorded."


async def test_failing_section_is_unknown_and_a_limit_keeps_the_total(shared_store, tenant, monkeypatch):
    async def fail(*_):
        raise StoreUnavailable("no connection")

    monkeypatch.setattr(sections, "services", fail)
    report = await read(shared_store, tenant, entries=1)
    assert [title for title, section in report.items() if not section.known] == ["Regressions"]
    assert (len(report["Uptime"].entries), report["Uptime"].total) == (1, 3)


@pytest.mark.parametrize(("day", "is_compared"), [(10, False), (-20, True)])
async def test_errors_that_an_upgrade_makes_visible_are_no_regression(shared_store, day, is_compared):
    history = GeneratedHistory(MONDAY)
    history.add_requests("proxy", per_hour=100, error_ratio=0.1 * (DAYS >= 10))
    history.store(shared_store, tenant := fresh_tenant())
    record_recount(shared_store, tenant, int(history.hours[0]) + day * DAY_MS)

    report = await read(shared_store, tenant)

    titles = {entry.title for name in ("Regressions", "Insights") for entry in report[name].entries}
    assert titles == ({"proxy", "The error rate of proxy has risen"} if is_compared else set())
    assert ("an upgrade has changed" in report["Regressions"].summary) != is_compared


async def test_new_and_vanished_services_are_named(shared_store):
    history = GeneratedHistory(MONDAY)
    for service, is_active in {"fine": True, "new": DAYS > 12, "vanished": DAYS < 6, "stopped": DAYS < 8}.items():
        history.add_requests(service, per_hour=5 * is_active, error_ratio=0)
    history.add_requests("broken", per_hour=5 * (DAYS > 12), error_ratio=1)
    history.store(shared_store, tenant := fresh_tenant())

    report = await read(shared_store, tenant)

    broken, stopped, vanished = sorted(lines(report["Regressions"]))
    assert broken == "warning broken: errors 100%, and no requests in the week before"
    assert stopped == "warning stopped: its requests have stopped"
    assert vanished.startswith("warning vanished: no requests, after ")
    assert report["Regressions"].summary.endswith("Not compared, for lack of requests in one week: new.")
    assert "Not examined, with too little history: errors of broken" in report["Insights"].summary
