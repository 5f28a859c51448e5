import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from spanhouse_monitors.agreement.rules import assigned_until
from spanhouse_monitors.agreement.tally import Tally
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.definition import Definition
from spanhouse_monitors.checks.state import Run
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.timeline import FOREVER

from tests.monitors.agreement.checked_site import at

OUTCOMES = {"+": "up", "-": "down", "?": "unknown"}
FRESH_SECONDS = 85


def define(name, **keys):
    return Check.define(name, Definition.model_validate({"http": "http://shop.example", **keys}))


def result(name, location, seconds, sign, agent=1):
    return Run(name, location, agent, at(seconds)), OUTCOMES[sign]


def evaluate(results, seconds, *, names=("shop",), assigned=None, **keys):
    tally = Tally({name: define(name, **keys) for name in names})
    tally.add(results)
    tally.evaluate(at(0), at(seconds), assigned or {})
    return {name: tally.describe(name, at(seconds), None) for name in names}


@pytest.mark.parametrize(
    ("signs", "down_when", "state"),
    [
        ("???", None, "unknown"),
        ("+??", None, "up"),
        ("-", None, "down"),
        ("-?", None, "partial"),
        ("-+", None, "partial"),
        ("-++", None, "partial"),
        ("--+", None, "down"),
        ("--++", None, "partial"),
        ("--???", None, "down"),
        ("-++", "any", "down"),
        ("+++", "any", "up"),
        ("--+", "all", "partial"),
        ("--?", "all", "partial"),
        ("---", "all", "down"),
        ("--+++", 2, "down"),
        ("-++++", 2, "partial"),
        ("-??", 1, "down"),
    ],
)
def test_table_of_states(signs, down_when, state):
    locations = list("abcde"[: len(signs)])
    results = [result("shop", location, 0, sign) for location, sign in zip(locations, signs, strict=True)]
    keys = {"down_when": down_when} if down_when else {}
    assert evaluate(results, 1, locations=locations, **keys)["shop"].state == state


def test_result_expires_after_two_intervals_its_timeout_and_15_seconds():
    results = [result("shop", "a", 0, "-")]
    assert evaluate(results, FRESH_SECONDS - 0.001)["shop"].state == "down"
    expired = evaluate(results, FRESH_SECONDS)["shop"]
    assert (expired.state, expired.since) == ("unknown", at(FRESH_SECONDS))


def test_location_is_up_while_the_latest_result_of_one_agent_is_up():
    results = [result("shop", "a", 0, "+", 1), result("shop", "a", 0, "-", 2), result("shop", "a", 30, "-", 1)]
    assert evaluate(results, 29)["shop"].state == "up"
    down = evaluate(results, 31)["shop"]
    assert (down.state, down.since) == ("down", at(30))


def test_location_that_the_check_does_not_name_has_no_vote():
    state = evaluate([result("shop", "a", 0, "-"), result("shop", "b", 0, "+")], 1, locations=["a"])["shop"]
    assert (state.state, list(state.locations)) == ("down", ["a"])


@pytest.mark.parametrize(
    ("own", "others", "states"),
    [
        ("---", "+++", ["up", "up", "up"]),
        ("---", "+--", ["up", "partial", "partial"]),
        ("---", "---", ["down", "down", "down"]),
        ("--", "++", ["partial", "partial"]),
        ("---+", "++++", ["partial", "partial", "partial", "up"]),
    ],
)
def test_location_whose_checks_all_fail_is_ignored_if_one_is_up_elsewhere(own, others, states):
    names = [f"check{index}" for index in range(len(own))]
    results = [
        result(name, location, 0, sign)
        for location, signs in (("a", own), ("b", others))
        for name, sign in zip(names, signs, strict=True)
    ]
    evaluated = evaluate(results, 1, names=names, locations=["a", "b"])
    assert [state.state for state in evaluated.values()] == states
    assert evaluated["check0"].locations["a"].is_faulty == (states[0] == "up")


def test_silent_location_stays_assigned_for_15_minutes_and_a_stopped_one_does_not():
    agents = [
        Agent(id="1", location="live", last_report=at(90)),
        Agent(id="2", location="live", last_report=at(0), has_stopped=True),
        Agent(id="3", location="silent", last_report=at(0)),
        Agent(id="4", location="stopped", last_report=at(5), has_stopped=True),
    ]
    assigned = assigned_until(agents, at(100))
    assert assigned == {"live": FOREVER, "silent": at(900), "stopped": at(5)}
    results = [result("shop", "live", 870, "-")]
    assert evaluate(results, 899, assigned=assigned)["shop"].state == "partial"
    down = evaluate(results, 900, assigned=assigned)["shop"]
    assert (down.state, down.since, list(down.locations)) == ("down", at(900), ["live"])


NAMES, LOCATIONS = ("x", "y", "z"), ["a", "b", "c"]
# Runs of all checks in a location, so that faulty locations are frequent.
ROUNDS = st.tuples(
    st.sampled_from(LOCATIONS),
    st.sampled_from(range(0, 240, 30)),
    st.sampled_from(["---", "+++"]) | st.text("+-?", min_size=3, max_size=3),
    st.integers(1, 2),
)


def expected_states(results, now):
    """Apply the documented rules to one instant."""
    latest = {}
    for run, outcome in sorted(results, key=lambda item: (item[0].at, ["unknown", "down", "up"].index(item[1]))):
        if now - FRESH_SECONDS * 1000 < run.at <= now:
            latest[run[:3]] = outcome
    votes = {key[:2]: outcome for wanted in ("down", "up") for key, outcome in latest.items() if outcome == wanted}
    up_somewhere = {name for (name, _), outcome in votes.items() if outcome == "up"}
    sound = [place for place in LOCATIONS if not up_somewhere or any(votes.get((n, place)) != "down" for n in NAMES)]
    states = {}
    for name in NAMES:
        known = [votes[name, place] for place in sound if (name, place) in votes]
        down = known.count("down")
        is_down = down > len(known) / 2 and down >= 2
        states[name] = "unknown" if not known else "up" if not down else "down" if is_down else "partial"
    return states


@pytest.mark.slow
@settings(max_examples=60, deadline=None, derandomize=True, database=None, suppress_health_check=list(HealthCheck))
@given(st.lists(ROUNDS, min_size=5, max_size=20), st.randoms(use_true_random=True))
def test_results_in_any_order_and_repeated_give_the_documented_states(rounds, random):
    results = [
        result(name, location, seconds + 7 * index, sign, agent)
        for location, seconds, signs, agent in rounds
        for index, (name, sign) in enumerate(zip(NAMES, signs, strict=True))
    ]
    arrivals = results + random.choices(results, k=10)
    random.shuffle(arrivals)
    tally = Tally({name: define(name, locations=LOCATIONS) for name in NAMES})
    for index in range(0, len(arrivals), 6):
        tally.add(arrivals[index : index + 6])
        tally.evaluate(at(min(100, 3 * index)), at(300), {})
    for now in range(at(100), at(300), 5000):
        assert {name: tally.state(name, now, None)[0] for name in NAMES} == expected_states(results, now)
    for name, state in evaluate(results, 300, names=NAMES, locations=LOCATIONS).items():
        described = tally.describe(name, at(300), None)
        assert described.locations == state.locations
        assert max(described.since or 0, at(100)) == max(state.since or 0, at(100))


def test_check_stays_down_while_its_runs_time_out_and_overlap():
    # The runs at 10 and 20 s are skipped, and the one at 30 s ends after 22 s.
    state = evaluate([result("shop", "a", 0, "-")], 55, interval="10s", timeout="10s")["shop"].state
    assert state == "down"
