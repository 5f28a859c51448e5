"""States, alerts and uptime of heartbeats, in a real store and with a clock that tests set."""

import pytest
from spanhouse_monitors.heartbeats.reports import STARTED, Report, encode_report

from tests.monitors.agreement.checked_site import Site, at
from tests.monitors.leader.process import Process

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

BACKUP = "{backup: {heartbeat: 60s, grace: 30s}}"
DAY = 86_400


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def site(shared_store, tmp_path):
    return Site(shared_store, tmp_path / "checks.yaml")


def report(site, seconds, code=0, name="backup"):
    site.store.insert_metrics(site.tenant, encode_report(name, Report(at(seconds), code), ""))


async def describe(site, seconds):
    state = await site.state(seconds, "backup")
    details = state.locations["job"].details
    return state.state, state.since and (state.since - at(0)) // 1000, details and details.error


async def test_only_the_job_that_stops_alerts(site):
    await site.start("{backup: {heartbeat: 60s, grace: 30s}, sync: {heartbeat: 60s}}")
    assert await site.step(0) == []
    report(site, 10)
    for seconds in (10, 70):
        report(site, seconds, name="sync")
    assert await site.step(109) == []
    (condition,) = await site.step(110)
    labels = {"alertname": "CheckDown", "check_name": "backup", "check_type": "heartbeat", "severity": "critical"}
    assert (condition.labels, condition.since) == (labels, at(100))
    assert condition.annotations["description"].endswith("12:01:10 UTC has not reported")
    report(site, 111)
    assert await site.step(111) == []
    assert await describe(site, 111) == ("up", 111, None)


async def test_job_that_never_reports_is_down_after_its_first_deadline_despite_a_restart(site):
    await site.start("{backup: {heartbeat: 10m, grace: 1m}}")
    assert await site.step(0) == []
    await site.restart()
    assert await site.step(100) == await site.step(659) == []
    assert await describe(site, 659) == ("unknown", None, None)
    assert await describe(site, 660) == ("down", 660, "missed")


async def test_run_is_down_if_it_fails_or_does_not_end(site):
    await site.start("{backup: {heartbeat: 1h, grace: 30s}}")
    await site.step(0)
    report(site, 1, STARTED)
    report(site, 4)
    assert (await site.state(5, "backup")).locations["job"].details.duration == 3
    report(site, 10, STARTED)
    assert await describe(site, 39) == ("up", 4, None)
    assert await describe(site, 40) == ("down", 40, "unfinished")
    report(site, 45, 3)
    report(site, 50, STARTED)
    assert await describe(site, 51) == ("down", 40, "failed")
    report(site, 55)
    assert await describe(site, 56) == ("up", 55, None)


async def test_state_says_when_the_next_run_is_due(site):
    async def next_due(seconds):
        return (await site.state(seconds, "backup")).locations["job"].next_due

    await site.start(BACKUP)
    await site.step(0)
    assert await next_due(5) == at(60)
    report(site, 10)
    assert await next_due(15) == at(70)
    assert await next_due(100) is None


async def test_report_that_waited_in_another_collector_counts(site):
    await site.start(BACKUP)
    await site.step(0)
    report(site, 1, 1)
    assert await describe(site, 400) == ("down", 1, "failed")
    report(site, 2)
    assert await describe(site, 401) == ("down", 92, "missed")


async def test_processes_of_a_store_agree_on_the_deadline(site):
    leader, follower = await site.start(BACKUP), await site.restart()
    await follower.states(site.tenant, at(0))
    await leader.step(site.tenant, at(5))
    assert await describe(site, 95) == ("down", 95, "missed")
    assert [condition.since for condition in await follower.step(site.tenant, at(105))] == [at(95)]


async def test_deadline_outlasts_the_points(site):
    await site.start("{backup: {heartbeat: 40d, grace: 1h}}")
    await site.step(0)
    report(site, 10)
    await site.step(DAY)
    await site.restart()  # it reads no points that are this much older than the saved state
    assert await describe(site, 40 * DAY) == ("up", 10, None)
    assert await describe(site, 41 * DAY) == ("down", 40 * DAY + 3610, "missed")


@pytest.mark.parametrize("meanwhile", ["{}", "{backup: {heartbeat: 60s, paused: true}}"])
async def test_deadline_begins_again_after_a_pause_or_deletion(site, meanwhile):
    async def change(checks):
        site.file.write_text(f"tenants: {{'{site.tenant}': {{checks: {checks}}}}}")
        await site.agreement.catalogue.refresh()

    await site.start(BACKUP)
    await site.step(0)
    await change(meanwhile)
    assert site.tenant in site.agreement.tenants()
    assert await site.step(10) == []
    await change(BACKUP)
    assert await site.step(1000) == []
    assert await describe(site, 1090) == ("down", 1090, "missed")


async def test_silence_is_downtime_unless_spanhouse_was_down(site):
    await site.start(BACKUP)
    report(site, 0)
    for seconds in (0, 80, 140):
        await site.step(seconds)
    assert (await site.recorded("check.state", "down"))[-1] == (120, 0.5)
    await site.restart()
    await site.step(380)
    await site.step(440)
    assert (await site.recorded("check.state", "unknown"))[-5:] == [(end, 1) for end in range(180, 421, 60)]


async def test_run_that_was_missed_in_an_outage_alerts_after_the_time_for_retries(site):
    process = Process(site)
    await process.start(0, BACKUP)
    assert await process.report() == []
    await process.start(300, BACKUP)
    assert await process.run_until(419) == []
    assert await process.run_until(421) == ["CheckDown"]
    await process.start(430, BACKUP)
    assert await process.report() == ["CheckDown"]
    report(site, 431)
    assert await process.run_until(432) == []
