"""The state of a check whose definition has changed."""

import json

import pytest
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.definition import Definition

from tests.monitors.agreement.checked_site import at

pytestmark = pytest.mark.anyio

OLD = {"http": "https://shop.example/old"}
NEW = {"http": "https://shop.example/new"}


def define(keys):
    return Check.define("shop", Definition.model_validate(keys))


def fingerprint(keys):
    return define(keys).revision.fingerprint


async def edit(site, seconds, keys):
    site.now = at(seconds)
    checks = {"shop": keys | {"locations": ["eu"]}} if keys else {}
    site.file.write_text(json.dumps({"tenants": {site.tenant: {"checks": checks}}}) + " " * seconds)
    if seconds:
        await site.agreement.catalogue.refresh()
    else:
        await site.restart()


async def alerts(site, seconds):
    return [condition.labels["alertname"] for condition in await site.step(seconds)]


def test_fingerprint_covers_only_what_is_probed():
    edits = [{}, NEW, {"body": "a"}, {"body": "b"}, {"headers": {"X-Key": "a"}}, {"expect": {"body": "ok"}}]
    assert len({fingerprint(OLD | keys) for keys in edits}) == len(edits)
    other_keys = {"labels": {"team": "web"}, "interval": "5s", "service": "a", "public": True, "method": "GET"}
    # Stored results have this number, so it must survive an upgrade.
    assert fingerprint(OLD | other_keys) == fingerprint(OLD) == 711400451


@pytest.mark.slow
async def test_results_of_the_earlier_definition_count_only_for_the_time_before_the_edit(site):
    await edit(site, 0, OLD)
    site.report("eu", {0: "up", 30: "up", 60: "up"}, fingerprint=fingerprint(OLD))
    await edit(site, 45, NEW)
    await site.step(80)
    assert await site.recorded("check.state", "up") == [(60, 0.75)]
    state = await site.state(80)
    assert (state.state, state.since, state.locations["eu"].details.error) == ("unknown", at(45), "outdated")
    await site.restart()
    assert (await site.state(85)).state == "unknown"
    site.report("eu", {90: "down"}, fingerprint=fingerprint(NEW))
    await edit(site, 95, NEW | {"interval": "1m", "labels": {"team": "web"}})
    state = await site.state(100)
    assert (state.state, state.since) == ("down", at(90))


@pytest.mark.slow
async def test_alert_lasts_until_the_present_definition_is_up(site):
    await edit(site, 0, OLD)
    site.report("eu", {0: "down", 30: "up", 1200: "up"}, fingerprint=fingerprint(OLD))
    assert await alerts(site, 5) == ["CheckDown"]
    await edit(site, 10, NEW)
    assert await alerts(site, 35) == ["CheckDown"]
    _, unknown = await site.step(1205)
    assert "eu: the check has changed" in unknown.annotations["description"]
    site.report("eu", {1230: "up"}, fingerprint=fingerprint(NEW))
    assert await alerts(site, 1235) == []


@pytest.mark.slow
async def test_certificate_is_that_of_the_present_target(site):
    certificate = [("probe.ssl.earliest_cert_expiry", at(86400) / 1000, {})]
    await edit(site, 0, OLD)
    site.report("eu", {0: "up"}, more=certificate, fingerprint=fingerprint(OLD))
    assert await alerts(site, 5) == ["CertificateExpiring"]
    await edit(site, 10, NEW)
    assert await alerts(site, 15) == []
    site.report("eu", {20: "up"}, more=certificate, fingerprint=fingerprint(NEW))
    assert await alerts(site, 25) == ["CertificateExpiring"]


@pytest.mark.slow
@pytest.mark.parametrize("meanwhile", [OLD, None], ids=["edited", "deleted"])
async def test_results_without_a_fingerprint_are_recognized_by_their_time(site, meanwhile):
    await edit(site, 0, OLD)
    site.report("eu", {0: "up", 30: "up", 100: "down"})
    assert (await site.state(30)).state == "up"
    await edit(site, 35, meanwhile)
    await edit(site, 40, NEW)
    assert [(await site.state(seconds)).state for seconds in (45, 90, 120)] == ["unknown", "unknown", "down"]
    await edit(site, 125, NEW | {"interval": "47s"})
    assert (await site.state(130)).state == "down"
