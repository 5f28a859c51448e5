"""An incident is the story of its harm: its times, its title, its analysis and its messages."""

import random
from contextlib import ExitStack

import pytest

from tests.alerting.incidents.stories import Fault, running_story
from tests.alerting.incidents.system import DATABASE, MINUTE
from tests.support.effort import IS_RELEASE

pytestmark = pytest.mark.slow

MAIL = {"gateway": ["mailer"]}
OBJECTIVE = "analysis: true\nslos: [{name: mail, service: mailer, objective: 99.9}]"


@pytest.fixture
def play(open_shared_store, tmp_path):
    with ExitStack() as stack:
        store = stack.enter_context(open_shared_store())
        for table in ("leases", "alert_changes", "alert_acts"):
            store.command(f"TRUNCATE TABLE {table}")
        yield lambda *arguments, **options: stack.enter_context(running_story(store, tmp_path, *arguments, **options))


def test_error_budget_does_not_rewrite_or_prolong_an_outage(play):
    story = play(MAIL, Fault("mailer", "fails", 0.3, 2.3), Fault("mailer", "slow", 14, 20), settings=OBJECTIVE)
    story.run_until(6)
    (outage,) = story.incidents

    story.run_until(14)

    (later,) = story.incidents
    assert {own["name"] for own in story.api.get("/api/v1/alerts", {"state": "firing"})["alerts"]} == {
        "ErrorBudgetBurn"
    }
    assert (later["title"], later["cause"]) == ("mailer fails, and with it gateway", outage["cause"])
    assert (later["recovering"], story.period_of(later)) == (True, pytest.approx((0.3, 2.3), abs=0.2))

    story.run_until(18)

    assert [own["cause"]["basis"] for own in story.incidents] == ["failures", "latency"]
    assert "mailer is slow" in story.messages[-1].title


def test_analysis_after_the_repair_covers_only_the_harm(play):
    story = play({"shop": [DATABASE]}, Fault(DATABASE, "fails", 0.4, 2.4))
    story.run_until(7)
    (incident,) = story.incidents

    story.api.post(f"/api/v1/incidents/{incident['id']}/analyze", {})
    story.run_until(8)

    (incident,) = story.incidents
    cause = incident["cause"]
    assert story.minute_of(int(incident["analysis"]["succeeded"]) // 10**6) == 8
    assert (cause["node"], cause["began_here"]) == (DATABASE, cause["failed_traces"])
    assert cause["failed_traces"] > 90
    compared = [story.minute_of(int(cause["comparison"][end]) // 10**6) for end in ("from", "to")]
    assert compared == pytest.approx([0.4, 2.4], abs=0.4)


@pytest.mark.parametrize(("calls", "start"), [({"shop": []}, 8), ({"shop": []}, 4), (MAIL, 8)])
def test_service_that_stops_after_a_slow_time_gets_a_new_incident(play, calls, start):
    node = "mailer" if calls == MAIL else "shop"
    story = play(calls, Fault(node, "slow", 0, 4), Fault(node, "stops", start, 30))

    story.run_until(start + 5)

    slow, stopped = story.incidents
    message = [message for message in story.messages if message.status == "firing"][-1]
    assert f"{node} is slow" in slow["title"]
    assert message.title.startswith("mailer fails" if calls == MAIL else "shop reports no requests")
    assert "takes" not in message.cause
    assert story.period_of(stopped) == (pytest.approx(start, abs=0.3), None)


@pytest.mark.parametrize("kind", ["fails", "stops"])
def test_silenced_origin_sends_nothing_through_its_callers(play, kind):
    story = play({"gateway": ["mailer", "search"]}, Fault("mailer", kind, 0, 4), Fault("search", "fails", 11, 20))
    matchers = [{"name": "service", "value": "mailer", "isRegex": False}]
    story.api.post("/alertmanager/api/v2/silences", {"matchers": matchers, "endsAt": "2100-01-01T00:00:00Z"})

    story.run_until(4)
    assert [bool(incident["silenced"]) for incident in story.incidents] == [True]
    story.run_until(11)
    assert story.messages == []
    story.run_until(13)

    assert [message.title for message in story.messages] == ["search fails, and with it gateway"]


def test_stray_requests_do_not_keep_a_service_from_being_retired(play):
    story = play({"shop": []}, Fault("shop", "stops", 0, 4), Fault("shop", "stops", 4 + 2 / 60, 30))

    story.run_until(12)

    (alert,) = story.api.get("/api/v1/alerts", {"filter": "alertname=TrafficCollapsed"})["alerts"]
    assert (alert["annotations"]["summary"], alert["retirable"]) == ("shop reports no requests", True)
    assert [incident["title"] for incident in story.incidents] == ["shop reports no requests"]


def create_faults(generator):
    """Return three faults. The next one is a relapse, or another harm at the same node or at another."""
    faults, start = [], generator.uniform(0, 1)
    node, kind = generator.choice(["mailer", "search"]), generator.choice(["fails", "slow", "stops"])
    for _ in range(3):
        end = start + generator.uniform(4 if kind == "slow" else 2, 6)
        faults.append(Fault(node, kind, start, end))
        start = end + generator.uniform(2, 7)
        change = generator.choice(["relapse", "kind", "node"])
        if change == "kind":
            kind = generator.choice(["fails", "stops"]) if kind == "slow" else "slow"
        elif change == "node":
            node = "search" if node == "mailer" else "mailer"
    return faults


def is_named(fault, title):
    if fault.kind == "stops" and title.startswith(f"Calls to {fault.node} get no answer"):  # after the analysis
        return True
    return (f"{fault.node} is slow" if fault.kind == "slow" else f"{fault.node} fails") in title


@pytest.mark.parametrize("seed", range(12 if IS_RELEASE else 1))
def test_messages_name_the_present_fault_and_durations_are_true(play, seed):
    faults = create_faults(random.Random(seed))
    story = play({"gateway": ["mailer", "search"]}, *faults, usual_failures=0.005 * (seed % 2))

    story.run_until(faults[-1].end + 3)

    for message in (message for message in story.messages if message.status == "firing"):
        present = [fault for fault in faults if story.start + fault.start * MINUTE < message.created_at][-1]
        assert is_named(present, message.title), faults
        assert message.cause.startswith(f"Likely cause: {present.node}."), faults
    covered = []
    for incident in story.incidents:
        began, repaired = story.period_of(incident)
        own = [fault for fault in faults if is_named(fault, incident["title"]) and began - 1 < fault.start < repaired]
        assert own, (incident["title"], began, repaired, faults)
        assert repaired - began == pytest.approx(own[-1].end - own[0].start, abs=1), faults
        assert began == pytest.approx(own[0].start, abs=1), faults
        assert any(incident["id"] in message.incidents for message in story.messages), faults
        covered += own
    assert sorted(covered, key=lambda fault: fault.start) == faults
