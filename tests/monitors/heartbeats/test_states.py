"""States, alerts and uptime of heartbeats, in a real store and with a clock that tests set."""

import json

import pytest
from spanhouse_monitors.heartbeats.reports import STARTED, Report, encode_report, hash_run_id
from spanhouse_query.interface.tenant_data import Documents
from spanhouse_storage.migrations.one_layout.documents import convert_documents

from tests.migrations.old_records import run_steps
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


def report(site, seconds, code=0, name="backup", run="", output=""):
    site.store.insert_metrics(site.tenant, encode_report(name, Report(at(seconds), code, hash_run_id(run)), output))


async def change(site, checks):
    site.file.write_text(f"tenants: {{'{site.tenant}': {{checks: {checks}}}}}")
    await site.agreement.catalogue.refresh()


async def alerts(site, seconds):
    return [condition.annotations["description"].partition(": ")[2] for condition in await site.step(seconds)]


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


@pytest.mark.parametrize("has_ids", [False, True])
async def test_hung_run_alerts_among_many_successes_and_restarts(site, has_ids):
    await site.start("{backup: {heartbeat: 10m, grace: 2h}}")
    await site.step(0)
    report(site, 1, STARTED, run="hung" if has_ids else "")
    for seconds in range(600, 7201, 600):
        run = str(seconds) if has_ids else ""
        report(site, seconds, STARTED, run=run)
        report(site, seconds + 2, run=run)
    for seconds in (7000, 7100):
        assert await alerts(site, seconds) == []
        await site.restart()
    (alert,) = await alerts(site, 7215)
    assert alert.endswith("12:00:01 UTC has not ended")
    assert await alerts(site, 7321) == []


async def test_overlapping_runs_with_ids_and_repeated_reports_are_up(site):
    await site.start(BACKUP)
    await site.step(0)
    for seconds, code, run in [(1, STARTED, "a"), (2, STARTED, "a"), (20, STARTED, "b"), (25, 0, "a"), (45, 0, "b")]:
        report(site, seconds, code, run=run)
    assert await alerts(site, 70) == []
    assert (await site.state(70, "backup")).locations["job"].details.duration == 25


async def test_start_that_arrives_after_its_end_is_no_hung_run(site):
    await site.start(BACKUP)
    await site.step(0)
    report(site, 1, run="a")
    report(site, 2, STARTED, run="a")
    assert await alerts(site, 70) == []


async def test_end_among_many_delayed_reports_counts(site):
    await site.start("{backup: {heartbeat: 1h, grace: 10m}}")
    report(site, 1, STARTED, run="2")
    for seconds in (1, 300, 400, 401):
        await site.step(seconds)
    for seconds in range(2, 8):
        report(site, seconds, run=str(seconds))
    assert await alerts(site, 620) == []


async def test_failure_alerts_with_its_output_although_a_success_follows(site):
    await site.start("{backup: {heartbeat: 1h}}")
    await site.step(0)
    report(site, 1, 3, output="disk full")
    report(site, 2)
    assert await alerts(site, 5) == await alerts(site, 120) == ["the run failed with exit code 3: disk full"]
    assert await alerts(site, 121) == []


async def test_only_failures_in_a_row_reach_the_threshold(site):
    await site.start("{backup: {heartbeat: 1d, alert_after_failures: 12}}")
    await site.step(0)
    for seconds, code in enumerate([1, 0, *[1] * 11], 1):
        report(site, seconds, code, run=str(seconds))
    report(site, 14, 1, run="13")
    assert await alerts(site, 30_000) == []
    assert (await site.state(30_000, "backup")).state == "down"
    await site.restart()
    report(site, 30_001, 2)
    assert await alerts(site, 30_002) == ["the run failed with exit code 2"]


async def test_silence_after_a_tolerated_failure_alerts(site):
    await site.start("{backup: {heartbeat: 60s, alert_after_failures: 3}}")
    await site.step(0)
    report(site, 1, 1)
    (alert,) = await alerts(site, 131)
    assert alert.endswith("has not reported")


@pytest.mark.parametrize(("before", "code", "state"), [("1d", 0, "up"), ("1d", 1, "down"), ("1m", 0, "unknown")])
async def test_new_schedule_counts_from_the_edit(site, before, code, state):
    await site.start(f"{{backup: {{heartbeat: {before}, grace: 30s}}}}")
    await site.step(0)
    report(site, 10, code)
    await change(site, "{backup: {heartbeat: '5 * * * *', grace: 30s}}")
    for seconds in (1000, 3929):
        await site.restart()
        assert len(await site.step(seconds)) == code
        assert (await site.state(seconds, "backup")).state == state
    assert len(await site.step(3940)) == 1


async def test_deadline_that_version_0_3_has_saved_applies(site):
    await site.start("{backup: {heartbeat: 40d, grace: 1h}}")
    content = json.dumps({"until": at(DAY), "jobs": {"backup": [at(0), [[at(5), STARTED], [at(10), 0]]]}})
    with site.agreement.queries(site.tenant).context(at(DAY)) as context:
        await Documents(context.reader.store.queries, "heartbeat summary").replace(site.tenant, "jobs", 0, content)
        await run_steps(context.reader.store, convert_documents)
    assert await alerts(site, 40 * DAY) == []
    await site.restart()
    assert await describe(site, 41 * DAY) == ("down", 40 * DAY + 3610, "missed")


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
    await site.start(BACKUP)
    await site.step(0)
    await change(site, meanwhile)
    assert site.tenant in site.agreement.tenants()
    assert await site.step(10) == []
    await change(site, BACKUP)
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
