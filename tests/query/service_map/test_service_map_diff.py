import random

import pytest

from tests.support.clock import NOW
from tests.support.spans import MILLISECOND, SECOND, SERVER, request, span

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 30) * MINUTE
LATER = START + 10 * MINUTE
WINDOWS = {"from": LATER, "to": LATER + 10 * MINUTE}
DIFF = "/api/v1/service-map/diff"


def requests(rnd, start, count, *, median=20, errors=0.0):
    """Return requests of users in ten minutes. median: latency in milliseconds."""
    return [
        span(
            kind=SERVER,
            start=start + rnd.randrange(10) * MINUTE,
            duration=int(median * MILLISECOND * rnd.lognormvariate(0, 0.5)),
            error=rnd.random() < errors,
        )
        for _ in range(count)
    ]


def changed_measures(diff):
    """Return the changes by service."""
    return {edge["after"]["server"]: {change["measure"] for change in edge["changes"]} for edge in diff["changed"]}


@pytest.mark.slow
def test_diff_distinguishes_changes_from_chance(service, tenant):
    rnd = random.Random(1)
    before = {
        "same": requests(rnd, START, 400),
        "slower": requests(rnd, START, 400),
        "failing": requests(rnd, START, 400),
        "busier": requests(rnd, START, 100),
    }
    after = {
        "same": requests(rnd, LATER, 410),
        "slower": requests(rnd, LATER, 400, median=40),
        "failing": requests(rnd, LATER, 400, errors=0.2),
        "busier": requests(rnd, LATER, 400),
    }
    service.feed([request(before), request(after)], tenant=tenant)

    diff = service.get(DIFF, WINDOWS, tenant=tenant)

    assert changed_measures(diff) == {
        "slower": {"server_ns.p50", "server_ns.p95"},
        "failing": {"error_ratio"},
        "busier": {"rate"},
    }
    assert (diff["unchanged"], diff["not_compared"], diff["new"], diff["gone"]) == (1, 0, [], [])
    (slower,) = (change for change in diff["changed"] if change["after"]["server"] == "slower")
    change = next(change for change in slower["changes"] if change["measure"] == "server_ns.p50")
    assert change["before"] == slower["before"]["server_ns"]["p50"]
    assert change["after"] == slower["after"]["server_ns"]["p50"]


def test_edge_that_begins_to_fail_needs_few_earlier_calls(service, tenant):
    def calls(start, count, errors):
        return [span(kind=SERVER, start=start, error=number < errors) for number in range(count)]

    before = {"failing": calls(START, 70, 0), "chance": calls(START, 70, 2)}
    after = {"failing": calls(LATER, 100, 8), "chance": calls(LATER, 100, 6)}
    service.feed([request(before), request(after)], tenant=tenant)

    assert changed_measures(service.get(DIFF, WINDOWS, tenant=tenant)) == {"failing": {"error_ratio"}}


@pytest.mark.slow
def test_edges_with_few_calls_are_not_compared(service, tenant):
    rnd = random.Random(2)
    spans = {"web": requests(rnd, START, 10) + requests(rnd, LATER, 300, median=90)}
    service.feed([request(spans)], tenant=tenant)

    diff = service.get(DIFF, WINDOWS, tenant=tenant)
    with_few_calls = service.get(DIFF, {**WINDOWS, "min_calls": 10}, tenant=tenant)

    assert (diff["changed"], diff["not_compared"]) == ([], 1)
    # Of ten calls nobody knows the p95, but their median is known well enough.
    assert changed_measures(with_few_calls) == {"web": {"rate", "server_ns.p50"}}


@pytest.mark.slow
def test_new_edges_have_their_first_trace_and_gone_edges_their_last(service, tenant):
    old = [span(kind=SERVER, start=START + minute * MINUTE) for minute in (2, 7)]
    new = [span(kind=SERVER, start=LATER + minute * MINUTE) for minute in (8, 3)]
    service.feed([request({"old": old, "new": new})], tenant=tenant)

    diff = service.get(DIFF, WINDOWS, tenant=tenant)

    (new_edge,), (gone_edge,) = diff["new"], diff["gone"]
    assert (new_edge["edge"]["server"], new_edge["minute"], new_edge["trace"]) == (
        "new",
        str(LATER + 3 * MINUTE),
        new[1].trace_id.hex(),
    )
    assert (gone_edge["edge"]["server"], gone_edge["minute"], gone_edge["trace"]) == (
        "old",
        str(START + 7 * MINUTE),
        old[1].trace_id.hex(),
    )


@pytest.mark.slow
def test_windows_do_not_share_a_minute(service, tenant):
    service.feed([request({"web": [span(kind=SERVER, start=LATER + SECOND)]})], tenant=tenant)

    diff = service.get(DIFF, {"from": LATER + 30 * SECOND, "to": LATER + MINUTE}, tenant=tenant)
    explicit = service.get(DIFF, {**WINDOWS, "base_from": START, "base_to": START + 2 * MINUTE}, tenant=tenant)

    assert ([change["edge"]["server"] for change in diff["new"]], diff["gone"]) == (["web"], [])
    assert diff["base"] == {"from": str(LATER - MINUTE), "to": str(LATER)}
    assert explicit["base"] == {"from": str(START), "to": str(START + 2 * MINUTE)}


def test_base_window_must_be_earlier(service, tenant):
    overlapping = service.response(DIFF, {**WINDOWS, "base_to": LATER + 1}, tenant=tenant)
    backwards = service.response(DIFF, {**WINDOWS, "base_from": LATER}, tenant=tenant)

    assert (overlapping.status_code, overlapping.json()["parameter"]) == (400, "base_to")
    assert (backwards.status_code, backwards.json()["parameter"]) == (400, "base_from")
