import pytest
from spanhouse_storage import StoreUnavailable

from tests.monitors.agreement.checked_site import at, trace_id

pytestmark = pytest.mark.anyio

ONE = "{shop: {http: 'https://shop.example', locations: [eu]}}"
THREE = "{shop: {http: 'https://shop.example', locations: [eu, us, ap], service: store, labels: {team: web}}}"


def every_30_seconds(outcome, start, end):
    return dict.fromkeys(range(start, end, 30), outcome)


def names(conditions):
    return [condition.labels["alertname"] for condition in conditions]


@pytest.mark.slow
async def test_stopped_target_raises_one_stable_condition_and_no_other(site):
    await site.start(THREE)
    for location in ("eu", "us", "ap"):
        site.report(location, {0: "up"})
    site.report("eu", {30: "down"})
    assert await site.step(35) == []
    assert (await site.state(35)).state == "partial"
    site.report("us", {30: "down"})
    (down,) = await site.step(40)
    assert down.labels == {
        "alertname": "CheckDown",
        "severity": "critical",
        "check_name": "shop",
        "check_type": "http",
        "service": "store",
        "team": "web",
    }
    assert down.annotations == {
        "summary": "Check shop is down in 2 of 3 locations",
        "description": "https://shop.example fails in eu, us: connection refused (connect)",
        "trace_id": trace_id("shop", "eu", 30),
    }
    assert (down.since, down.path) == (at(30), "/checks?check=shop")
    site.report("eu", {60: "down", 90: "up"})
    assert await site.step(65) == [down]
    assert await site.step(95) == [down]  # partial, until the last location notices the recovery
    site.report("us", {90: "up"})
    assert await site.step(100) == []


async def test_lasting_failure_in_one_location_raises_a_warning(site):
    await site.start(THREE)
    site.report("eu", every_30_seconds("down", 0, 90))
    site.report("us", every_30_seconds("up", 0, 90))
    assert await site.step(59) == []
    (partial,) = await site.step(60)
    assert (partial.labels["alertname"], partial.labels["severity"], partial.since) == (
        "CheckPartial",
        "warning",
        at(0),
    )


@pytest.mark.slow
async def test_late_and_repeated_results_count(site):
    await site.start(THREE)
    site.report("eu", {0: "down", 60: "down"})
    assert (await site.state(65)).state == "partial"
    site.report("us", {0: "down"})
    site.report("eu", {0: "down"})
    state = await site.state(70)
    assert (state.state, state.since) == ("down", at(0))


@pytest.mark.slow
async def test_check_with_a_long_interval_keeps_its_old_result(site):
    await site.start("{shop: {http: 'http://a.example', interval: 1h}, fast: {http: 'http://b.example'}}")
    assert (await site.state(5000)).since is None
    site.report("eu", {0: "down"})
    site.report("eu", {0: "down"}, "fast")
    assert [(await site.state(5000, name)).state for name in ("shop", "fast")] == ["down", "unknown"]


@pytest.mark.slow
async def test_stopped_location_no_longer_prevents_down(site):
    await site.start("{shop: {http: 'https://shop.example'}}")
    site.register("eu", 0)
    site.register("us", 0)
    site.report("eu", {0: "down"})
    assert (await site.state(5)).state == "partial"
    site.register("us", 10, has_stopped=True)
    state = await site.state(30)
    assert (state.state, state.since, list(state.locations)) == ("down", at(10), ["eu"])


@pytest.mark.slow
async def test_minutes_are_recorded_once_20_seconds_after_their_end(site):
    await site.start(ONE)
    site.report("eu", {-15: "up", 15: "up", 45: "down"})
    await site.step(79)
    assert await site.recorded("check.state", "down") == [(0, 0)]
    await site.step(80)
    site.report("eu", {30: "down"})
    await site.restart()
    await site.step(85)
    assert await site.recorded("check.state", "down") == [(0, 0), (60, 0.25)]
    assert await site.recorded("check.locations", "up") == [(0, 0.25), (60, 0.75)]


@pytest.mark.slow
async def test_restart_keeps_the_start_of_a_state_and_fills_the_gap_with_spooled_results(site):
    await site.start(ONE)
    site.report("eu", every_30_seconds("down", 10, 70))
    await site.step(80)
    await site.restart()
    await site.step(620)
    site.report("eu", every_30_seconds("down", 70, 670))
    (down,) = await site.step(650)
    assert down.since == at(10)
    await site.step(680)
    assert (await site.recorded("check.state", "down"))[1:] == [(end, 1) for end in range(120, 661, 60)]
    await site.restart()
    assert (await site.state(690)).since == at(10)


@pytest.mark.slow
async def test_new_day_keeps_the_start_of_a_state_and_forgets_old_locations(site):
    midnight = -12 * 3600
    await site.start("{shop: {http: 'https://shop.example'}}")
    site.report("gone", {midnight - 150: "unknown"})
    site.report("eu", every_30_seconds("down", midnight - 150, midnight + 90))
    conditions = [await site.step(midnight + seconds) for seconds in (-90, -30, 30, 90)]
    assert [[condition.since for condition in step] for step in conditions] == [[at(midnight - 150)]] * 4
    assert list(site.agreement._tenants[site.tenant].tally._votes["shop"]) == ["eu"]


@pytest.mark.slow
async def test_gap_is_filled_for_at_most_six_hours(site):
    await site.start(ONE)
    await site.step(20)
    await site.step(10 * 3600 + 20)
    assert await site.recorded("check.state", "unknown") == [(end, 1) for end in (0, *range(14460, 36001, 60))]


@pytest.mark.slow
async def test_failed_insert_keeps_the_conditions_and_is_repeated(site, monkeypatch):
    def fail(*_):
        raise StoreUnavailable("disk full")

    await site.start(ONE)
    site.report("eu", {0: "down", 30: "down"})
    with monkeypatch.context() as patch:
        patch.setattr(type(site.store), "insert_metrics", fail)
        assert names(await site.step(80)) == ["CheckDown"]
    await site.step(85)
    assert await site.recorded("check.state", "down") == [(60, 1)]


async def test_paused_check_has_no_condition_and_no_minutes(site):
    await site.start("{shop: {http: 'https://shop.example', paused: true}}")
    site.report("eu", {60: "down"})
    assert await site.step(80) == []
    assert (await site.state(80)).state == "paused"
    assert await site.recorded("check.state", "unknown") == []


@pytest.mark.slow
async def test_certificate_warns_until_the_reporting_locations_see_a_new_one(site):
    def certificate(days):
        return [("probe.ssl.earliest_cert_expiry", at(days * 86400) / 1000, {})]

    await site.start("{shop: {http: 'https://shop.example', expect: {certificate: 14d}}}")
    site.report("eu", {0: "up"}, more=certificate(10))
    site.report("us", {0: "up"}, more=certificate(90))
    (expiring,) = await site.step(5)
    assert (expiring.labels["alertname"], expiring.since) == ("CertificateExpiring", at(-4 * 86400))
    site.report("us", {120: "up"}, more=certificate(90))
    assert await site.step(125) == []
