"""The beginning and the end of harm in a series of minutes, and what incidents make of them."""

import random
from dataclasses import replace

import numpy as np
import pytest
from spanhouse_alerting.incidents.case import HarmTime
from spanhouse_alerting.incidents.correlation import correlate, next_correlation
from spanhouse_alerting.incidents.examination import replaces
from spanhouse_alerting.incidents.harm_time import find_harm
from spanhouse_alerting.incidents.incident import Candidate, Cause
from spanhouse_alerting.records.alert import Alert

from tests.alerting.incidents.system import HOUR, MINUTE, NOW, firing, resolved
from tests.alerting.incidents.test_origins import Rounds, failing, graph_with

ALERT = 45  # the minute of the series in which the alert fires


def find_failures(percentages, requests=100):
    """Return the harm in minutes after the alert. percentages: from three minutes before it."""
    failures = np.array([1.0] * (ALERT - 3) + percentages) * requests / 100
    time = find_harm("failing", failures, np.full(len(failures), float(requests)), -ALERT * MINUTE)
    return time and (time.start / MINUTE, time.end and time.end / MINUTE, time.is_over)


@pytest.mark.parametrize(
    ("percentages", "expected"),
    [
        ([1, 21, 81, 81, 41, 2], (-1.25, 1.5, True)),
        ([1, 81, 81, 81], (-2, None, False)),
        ([1, 81, 81, 1, 1, 1, 1, 81, 1], (-2, 5, True)),
        ([1, 100, 100, 7, 7, 7], (-2, None, False)),
        ([1, 1, 1.5, 1, 1], None),
    ],
    ids=["example", "lasting", "relapse", "partly repaired", "no harm"],
)
def test_harm_lasts_from_its_first_to_its_last_minute(percentages, expected):
    assert find_failures(percentages) == expected


def test_few_requests_do_not_prove_a_repair():
    assert find_failures([1, 81, 81, 1, 1], requests=4) == (-2, 0, False)


@pytest.mark.parametrize("harm", ["failing", "slower", "quieter"])
def test_duration_in_noisy_traffic_is_within_a_minute(harm):
    for seed in range(200):
        generator = np.random.default_rng(seed)
        start = ALERT - generator.uniform(1, 4)
        end = max(start + generator.uniform(2, 20), ALERT - 1)
        minutes, rate = np.arange(int(end) + 5), random.Random(seed).choice([60, 300, 3000])
        shares = np.clip(np.minimum(minutes + 1, end) - np.maximum(minutes, start), 0, 1)
        harmed, good = generator.poisson(rate * shares), generator.poisson(rate * (1 - shares))
        counts = good if harm == "quieter" else good + harmed
        failures = generator.binomial(harmed, 0.6) + generator.binomial(good, 0.005)
        seconds = generator.gamma(harmed, 0.5) + generator.gamma(good, 0.1)

        time = find_harm(harm, failures if harm == "failing" else seconds, counts.astype(float), 0)

        assert time.is_over, seed
        assert (time.end - time.start) / MINUTE == pytest.approx(end - start, abs=1), seed


@pytest.fixture
def rounds():
    rounds = Rounds()
    rounds.run(0, failing("catalog"), catalog=50)
    return rounds


def measure(rounds, minute, *changes, start=-1, end=None):
    now, harm = NOW + minute * MINUTE, HarmTime(NOW + start * MINUTE, 50, end and NOW + end * MINUTE, bool(end))
    rounds.state.apply(changes)
    times = {rounds.incident("catalog").id: harm}
    rounds.state.apply(correlate(rounds.state, now, graph_with(now, catalog=50), harm_times=times))
    incident = rounds.incident("catalog")
    return tuple(at and (at - NOW) / MINUTE for at in (incident.harm_start, incident.harm_end))


def test_relapse_prolongs_the_harm_before_it_is_measured(rounds):
    assert measure(rounds, 4, end=2) == (-1, 2)
    assert measure(rounds, 6, rounds.resolve("catalog", 6), end=2) == (-1, 2)
    assert measure(rounds, 8, failing("catalog", NOW + 8 * MINUTE), end=2) == (-1, None)
    assert measure(rounds, 12, start=7, end=10) == (-1, 10)


@pytest.mark.parametrize(
    "alert", [firing("PodRestartLoop", "catalog"), firing("New", "catalog", type="errors", at=NOW + 3 * MINUTE)]
)
def test_harm_is_not_over_while_an_alert_fires_that_the_measurement_does_not_cover(rounds, alert):
    rounds.run(3, alert, catalog=50)

    assert measure(rounds, 4, end=2) == (-1, None)


def test_harm_without_a_measurement_ends_with_its_last_alert(rounds):
    rounds.run(6, rounds.resolve("catalog", 6))
    rounds.run(12)

    incident = rounds.incident("catalog")
    assert (incident.harm_end, incident.ended_at) == (NOW + 6 * MINUTE, NOW + 11 * MINUTE)


def test_error_budget_opens_an_outage_again_without_changing_it(rounds):
    rounds.run(3, rounds.resolve("catalog", 3))
    rounds.run(9)
    ended = rounds.incident("catalog")
    burn = firing("ErrorBudgetBurn", "catalog", slo="shop", type="slo", severity="critical", at=NOW + 10 * MINUTE)

    rounds.run(10, burn)
    for minute in (11, 20, 70, 71):
        rounds.state.remove_expired(NOW + minute * MINUTE)
        rounds.run(minute)

    reopened = rounds.incident("catalog")
    assert (ended.status, reopened.status, next_correlation(rounds.state, NOW + 71 * MINUTE)) == (
        "resolved",
        "firing",
        None,
    )
    for name in ("id", "title", "cause", "severity", "harm_start", "harm_end", "revision"):
        assert getattr(reopened, name) == getattr(ended, name)

    rounds.run(120, resolved(rounds.state[Alert][burn.key], NOW + 2 * HOUR))

    assert rounds.incident("catalog").ended_at == NOW + 2 * HOUR


def test_failures_replace_the_cause_of_a_slow_time_that_lasts():
    rounds = Rounds()
    rounds.run(0, firing("Slow", "catalog", type="high-latency"), graph=graph_with(NOW, "slower", catalog=10**10))
    slow = rounds.incident("catalog")
    rounds.state.apply([replace(slow, cause=replace(slow.cause, is_estimate=False))])

    rounds.run(10, failing("catalog", NOW + 10 * MINUTE), catalog=50)

    incident = rounds.incident("catalog")
    assert (slow.title, incident.title, incident.harm_start) == ("catalog is slow", "catalog fails", NOW)


@pytest.mark.parametrize(
    ("verdict", "began_here", "is_better"), [("unclear", 22, False), ("likely", 22, False), ("likely", 350, True)]
)
def test_later_analysis_replaces_a_cause_only_with_more_evidence(verdict, began_here, is_better):
    fields = {"node": "cart", "basis": "failures", "candidates": (Candidate(node="cart", share=1),)}
    first = Cause(verdict="likely", began_here=301, failed_traces=301, **fields)

    assert replaces(Cause(verdict=verdict, began_here=began_here, failed_traces=350, **fields), first) == is_better
