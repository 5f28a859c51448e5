"""An incident keeps to its own problem, although other things change at the same time."""

from dataclasses import replace

import pytest
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.records.alert import Alert

from tests.alerting.incidents.system import DATABASE, MINUTE, NOW, SECOND, Traffic, firing, resolved

pytestmark = pytest.mark.slow

USUAL = Traffic({"storefront": ["catalog", "checkout"], "checkout": ["payments"]}, ("storefront",))
CHANGES = {"failures": {"checkout": 0.7}, "delays": {"catalog": 400}}
CHECKOUT = firing("ServiceFailing", "checkout", type="errors")
CATALOG = firing("ServiceSlow", "catalog", type="high-latency")


def burn(at):
    return firing("ErrorBudgetBurn", "storefront", slo="availability", type="slo", at=at)


def shares(incident):
    return {candidate.node: candidate.share for candidate in incident.cause.candidates}


def test_slow_service_is_no_cause_of_failures_elsewhere(system):
    system.break_down(USUAL, count=40, **CHANGES)

    system.correlate(firing("ServiceFailing", "storefront", type="errors"))

    (incident,) = system.incidents
    assert (incident.title, shares(incident)) == ("checkout fails, and with it storefront", {"checkout": 1})


def test_caller_has_no_share_of_the_time_of_a_slow_database(system):
    system.break_down(Traffic({"web": ["ledger"], "ledger": [DATABASE]}, ("web",)), count=40, delays={DATABASE: 400})

    system.correlate(firing("ServiceSlow", "web", type="high-latency"))

    assert list(shares(system.incidents[0]).values()) == [1]


def test_some_failures_have_a_cause_without_a_baseline(system):
    system.run(replace(USUAL, failures={"payments": 0.3}), NOW - 50 * SECOND, count=60)

    system.correlate(firing("ServiceFailing", "storefront", type="errors"))

    assert system.incidents[0].title == "payments fails, and with it storefront"


def test_objective_joins_the_failures_and_not_the_newer_slowdown(system):
    later = NOW + 8 * MINUTE
    system.break_down(USUAL, count=40, **CHANGES)
    system.run(replace(USUAL, **CHANGES), later - MINUTE, seed=3, count=40)
    system.correlate(CHECKOUT)
    system.correlate(firing("ServiceSlow", "catalog", type="high-latency", at=NOW + SECOND), now=NOW + SECOND)

    system.correlate(burn(later), now=later)

    assert {incident.services for incident in system.incidents} == {("checkout", "storefront"), ("catalog",)}


def test_objective_does_not_reopen_an_incident_for_another_outage(system):
    later = NOW + 18 * MINUTE
    system.break_down(USUAL, count=40, delays={"catalog": 400})
    system.run(replace(USUAL, failures={"payments": 1}), later - MINUTE, seed=3, count=40)
    system.correlate(CATALOG)
    (first,) = system.incidents
    system.correlate(resolved(system.state[Alert][CATALOG.key], NOW + MINUTE), now=NOW + 7 * MINUTE)

    system.correlate(burn(later), now=later)

    (second,) = system.incidents
    assert (second.id != first.id, second.cause.node) == (True, "payments")


def test_request_during_an_analysis_causes_another_one(system):
    later = NOW + MINUTE
    system.break_down(USUAL, count=40, failures={"checkout": 0.7})
    system.correlate(CHECKOUT)
    result = system.examine(later)

    system.run_round(IncidentRequest(id="1", action="analyze", incident=system.incidents[0].id, at=later), now=later)
    system.run_round(now=later + 1, results=[result])

    assert system.incidents[0].awaits_examination
