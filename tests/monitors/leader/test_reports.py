"""The alerts that the leader reports when data is missing."""

import math

import pytest
from spanhouse_monitors.backlog import BacklogAnnouncer

from tests.monitors.agreement.checked_site import Site, at
from tests.monitors.leader.process import Process

pytestmark = pytest.mark.anyio

DAY = 86_400
SHOP = "{shop: {http: 'https://shop.example', locations: [eu, us]}}"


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


@pytest.fixture
async def failing(site):
    process = Process(site)
    await process.start(0, SHOP)
    site.report("eu", {0: "down"})
    site.report("us", {0: "down"})
    assert await process.run_until(5) == ["CheckDown"]
    return process


@pytest.mark.slow
async def test_alert_stays_the_same_while_locations_deliver_one_by_one_after_an_outage(site, failing):
    await failing.start(300, SHOP)
    assert await failing.report() == ["CheckDown"]
    site.report("eu", dict.fromkeys(range(30, 301, 30), "down"))
    assert await failing.run_until(305) == ["CheckDown"]
    site.report("eu", {310: "up"})
    assert await failing.run_until(315) == ["CheckDown"]
    site.report("us", {310: "up"})
    assert await failing.run_until(320) == []


@pytest.mark.slow
async def test_silent_location_resolves_nothing_until_another_is_up(site, failing):
    site.report("eu", dict.fromkeys(range(30, 151, 30), "down"))
    assert await failing.run_until(150) == ["CheckDown", "CheckPartial"]
    site.report("eu", {155: "up"})
    assert await failing.run_until(160) == []


@pytest.mark.slow
@pytest.mark.parametrize("checks", ["{}", "{shop: {http: 'https://shop.example', paused: true}}"])
async def test_alert_of_a_deleted_or_paused_check_ends_once_all_checks_are_known(failing, checks):
    await failing.start(10, checks, reads_store=False)
    assert await failing.report() == ["CheckDown"]
    await failing.start(15, checks)
    assert await failing.report() == []
    assert failing.resolutions() == {"CheckDown": "check deleted"}


@pytest.mark.slow
async def test_alert_of_a_check_without_results_ends_for_lack_of_data(failing):
    await failing.start(3 * DAY, SHOP)
    for seconds, resolutions in ((400, {}), (420, {"CheckDown": "no data"})):
        await failing.run_until(3 * DAY + seconds)
        await failing.leader.end_undecided_alerts()
        assert failing.resolutions() == resolutions


@pytest.fixture
async def dead_for_days(site):
    process = Process(site)
    await process.start(0, "{}")
    site.register("eu", 10)
    assert await process.run_until(140) == ["NodeNotReporting"]
    await process.start(4 * DAY, "{}")
    assert await process.report() == await process.run_until(4 * DAY + 1200) == ["NodeNotReporting"]
    return process


@pytest.mark.slow
async def test_alert_of_a_dead_host_lasts_until_it_reports(site, dead_for_days):
    (alert,) = dead_for_days.alerts.values()
    assert (alert.starts_at, alert.ends_at > site.now) == (at(100), True)

    site.register("eu", 4 * DAY + 1210)

    assert await dead_for_days.run_until(4 * DAY + 1220) == []
    assert dead_for_days.resolutions() == {"NodeNotReporting": "recovered"}


@pytest.mark.slow
async def test_dead_host_stays_listed_until_it_is_removed(site, dead_for_days):
    nodes = dead_for_days.nodes
    (node,) = await nodes.read(site.tenant, site.now)
    assert (node.status, node.agent.location, node.agent.last_report) == ("not_reporting", "eu", at(10))

    await nodes.registry.remove(site.tenant, node.agent)

    assert await nodes.read(site.tenant, site.now) == await dead_for_days.report() == []
    assert dead_for_days.resolutions() == {"NodeNotReporting": "host removed"}


@pytest.mark.slow
@pytest.mark.parametrize(("error", "seconds"), [("file", 60), ("unsupported", 60), ("late", 300), (None, 350)])
async def test_check_that_stays_unknown_raises_an_alert_until_it_has_a_result(site, error, seconds):
    process = Process(site)
    await process.start(0, SHOP)
    if error:
        site.report("eu", dict.fromkeys(range(0, seconds + 1, 30), "unknown"), cause={"error.type": error})
    assert await process.report() == await process.run_until(seconds - 1) == []
    assert await process.run_until(seconds) == ["CheckUnknown"]
    (alert,) = process.alerts.values()
    causes = f"eu: {error}; us: no agent" if error else "eu, us: no agent"
    assert f"cannot be checked in {causes}" in alert.annotations["description"]
    await process.start(seconds + 5, SHOP)
    assert await process.report() == ["CheckUnknown"]
    site.report("eu", {seconds + 10: "down"})
    assert await process.run_until(seconds + 15) == []


async def test_agents_have_two_minutes_to_report_after_a_suspension(site):
    process = Process(site)
    await process.start(0, "{}")
    site.register("eu", 130)
    assert await process.run_until(140) == []
    site.now = at(3600)
    assert await process.report() == await process.run_until(3719) == []
    assert await process.run_until(3720) == ["NodeNotReporting"]


@pytest.mark.slow
async def test_agents_are_not_blamed_while_their_reports_wait_in_the_log(site):
    process = Process(site)
    await process.start(0, "{}")
    site.register("eu", 10)
    process.backlog = 150
    assert await process.run_until(200) == []
    process.backlog = 0
    assert await process.run_until(320) == ["NodeNotReporting"]


@pytest.mark.slow
async def test_agents_are_not_blamed_for_the_backlog_of_a_separate_collector(site, monkeypatch):
    monkeypatch.setattr("spanhouse_storage.leases.lease.MAX_CLOCK_OFFSET", math.inf)
    process, backlog = Process(site), 150
    collector = BacklogAnnouncer(site.store, lambda: backlog)
    await process.start(0, "{}", is_only_process=False)
    site.register("eu", 10)
    await process.run_until(100)
    await collector.announce()
    assert await process.run_until(140) == []
    backlog = 0
    await collector.announce()
    assert await process.run_until(280) == ["NodeNotReporting"]
