"""Explain reads a bounded sample of a large range, and rollups if the spans are deleted. The tests lower its limits."""

import pytest
from spanhouse_query.explain import sample
from spanhouse_query.traces import sample_plan as plan

from tests.query.edge_rollup import roll_up
from tests.query.explain.shop import BASELINE, LENGTH, MINUTE, WINDOW, Shop
from tests.support.spans import MILLISECOND, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

DAY = 24 * 60 * MINUTE
SPANS_OF_TRACE = 8


def test_sample_has_whole_traces_up_to_its_size(explain, monkeypatch):
    monkeypatch.setattr(sample, "MAX_SPANS", 100 * SPANS_OF_TRACE)

    answer = explain(Shop(network=200), traces=500)

    assert (answer["window"]["traces"], answer["window"]["kept"]) == (100, pytest.approx(0.2, abs=0.05))
    assert answer["causes"][0]["service"] == "cart"
    assert answer["latency"]["gap_ns"] == pytest.approx(200 * MILLISECOND, rel=0.1)


def test_sample_is_not_cut_off_if_the_plan_expects_too_few_spans(explain, monkeypatch):
    monkeypatch.setattr(sample, "MAX_SPANS", 100 * SPANS_OF_TRACE)
    monkeypatch.setattr(plan, "_count_spans", lambda *_: 1)

    answer = explain(Shop(network=200))

    assert (answer["baseline"]["traces"], answer["window"]["traces"]) == (100, 100)


@pytest.mark.parametrize("traces", [0, 40], ids=["alone", "among others"])
def test_answer_says_that_a_trace_was_too_large(service, tenant, explain, monkeypatch, traces):
    monkeypatch.setattr(sample, "MAX_SPANS", 100 * SPANS_OF_TRACE)
    root = span("import", kind=SERVER, start=WINDOW + SECOND)
    steps = [span("row", parent=root, start=WINDOW + SECOND) for _ in range(sample.MAX_SPANS // 5)]
    service.feed([request({"batch": [root, *steps]})], tenant=tenant)

    answer = explain(Shop() if traces else None, traces=traces)

    assert (answer["baseline"]["large_traces"], answer["window"]["large_traces"]) == (0, 1)
    assert answer["window"]["traces"] == traces
    assert answer["summary"].endswith(". One trace has too many spans to be examined.")


def test_sample_prefers_a_rare_operation_that_changed(service, tenant, explain, monkeypatch):
    monkeypatch.setattr(sample, "MAX_SPANS", 50 * SPANS_OF_TRACE)
    for first, duration in ((BASELINE, 50 * MILLISECOND), (WINDOW, SECOND)):
        starts = range(first, first + LENGTH - MINUTE, 9 * SECOND)
        spans = [span("GET /invoice", kind=SERVER, start=start, duration=duration) for start in starts]
        service.feed([request({"billing": spans})], tenant=tenant)

    answer = explain(Shop(), traces=1000)

    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", "billing")
    # It has 2 % of the requests, although it has a quarter of the sample.
    assert answer["latency"]["self_ns"] == pytest.approx(19 * MILLISECOND, rel=0.5)


@pytest.mark.parametrize("rows", [4000, 600], ids=["periods", "periods and trace ids"])
def test_only_some_spans_of_a_large_range_are_read(service, tenant, explain, monkeypatch, rows):
    monkeypatch.setattr(plan, "MAX_ROWS", rows)
    length, baseline, window = 12 * MINUTE, BASELINE - 10 * MINUTE, WINDOW - 10 * MINUTE
    shops = ((Shop(), baseline), (Shop(network=200), window))
    service.feed([shop.export(start, 1500, length=length) for shop, start in shops], tenant=tenant)
    ranges = {"from": window, "to": window + length, "baseline_from": baseline, "baseline_to": baseline + length}

    answer = explain(**ranges)

    assert 15 <= answer["window"]["traces"] <= rows / SPANS_OF_TRACE
    assert answer["window"]["kept"] == pytest.approx(answer["window"]["traces"] / 1500, rel=0.4)
    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", "cart")


def test_range_of_days_is_sampled_where_it_has_spans(explain, monkeypatch):
    monkeypatch.setattr(plan, "MAX_ROWS", 2000)

    answer = explain(Shop(network=200), traces=500, baseline_from=BASELINE - 2 * DAY)

    assert 15 <= answer["baseline"]["traces"] < 500
    assert answer["causes"][0]["service"] == "cart"


@pytest.mark.parametrize(
    ("shop", "cause"),
    [(Shop(network=200), "cart"), (Shop(own={"catalog": 100}), "catalog"), (Shop(bad_release=True), "cart")],
)
def test_rollups_give_at_most_an_unclear_cause(service, tenant, explain, shop, cause):
    baseline = BASELINE - 20 * DAY
    service.feed([Shop().export(baseline), shop.export(WINDOW)], tenant=tenant)
    roll_up(service)

    answer = explain(baseline_from=baseline, baseline_to=baseline + LENGTH)

    assert (answer["verdict"], answer["causes"][0]["service"], answer["latency"]) == ("unclear", cause, None)
    assert answer["summary"].startswith("The spans are deleted")
