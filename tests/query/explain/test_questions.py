"""The parameters of explain, and its answers to little or unusual data."""

import pytest

from tests.query.explain.shop import BASELINE, LENGTH, MINUTE, RANGES, WINDOW, Shop
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, group_by_service, request, span


@pytest.mark.parametrize(
    ("parameters", "message"),
    [
        (RANGES | {"baseline_to": WINDOW + 1}, "the baseline overlaps the window"),
        (RANGES | {"baseline_to": BASELINE}, "baseline_from must be earlier than baseline_to"),
        ({"baseline_from": "now-2h"}, "baseline_to is missing"),
        ({"from": "now-1m", "to": "now-2m"}, "earlier than"),
        ({"operation": "GET"}, "operation needs the parameter service"),
        ({"percentile": 0.95}, "percentile"),
    ],
)
def test_invalid_question_is_rejected_with_its_cause(service, parameters, message):
    response = service.response("/api/v1/explain", parameters)

    assert response.status_code == 400
    assert message in response.text


@pytest.mark.slow
def test_default_baseline_is_the_hour_before_the_window(service, tenant):
    service.feed([Shop().export(BASELINE, 40), Shop(network=200).export(WINDOW, 40)], tenant=tenant)

    answer = service.get("/api/v1/explain", {"from": WINDOW}, tenant=tenant)

    assert (answer["baseline"]["traces"], answer["causes"][0]["service"]) == (40, "cart")


@pytest.mark.slow
@pytest.mark.parametrize("start", [BASELINE, WINDOW - LENGTH, WINDOW])
def test_first_data_replaces_an_empty_default_baseline(service, tenant, start):
    service.feed([Shop().export(WINDOW - LENGTH, 90), Shop(network=200).export(WINDOW, 90)], tenant=tenant)

    answer = service.get("/api/v1/explain", {"from": start}, tenant=tenant)

    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", "cart")
    assert int(answer["baseline"]["to"]) <= min(WINDOW, int(answer["window"]["from"]))


@pytest.mark.slow
@pytest.mark.parametrize(("before", "after", "delay"), [(0, 0, 0), (0, 50, 200), (50, 4, 0), (10, 10, 0)])
def test_too_few_traces_give_no_data(service, tenant, explain, before, after, delay):
    shops = [(Shop(), BASELINE, before), (Shop(network=delay), WINDOW, after)]
    service.feed([shop.export(start, traces) for shop, start, traces in shops if traces], tenant=tenant)

    answer = explain()

    assert (answer["verdict"], answer["causes"]) == ("no_data", [])
    assert f"{before} in the baseline and {after} in the window" in answer["summary"]


@pytest.mark.slow
def test_service_and_operation_select_the_requests_and_the_spans_below_them(explain):
    of_catalog = explain(Shop(network=200, statement=100), service="catalog")

    assert [own["service"] for own in of_catalog["causes"]] == ["postgresql", "catalog"]
    assert of_catalog["latency"]["before_ns"] == pytest.approx(15 * MILLISECOND, rel=0.1)
    assert explain(service="cart", operation="POST /order")["verdict"] == "no_change"
    assert explain(service="cart", operation="other")["verdict"] == "no_data"
    limited = explain(limit=1)
    assert (len(limited["causes"]), limited["meta"]["truncated"]) == (1, True)


@pytest.mark.slow
def test_sampled_spans_count_as_often_as_they_occurred(service, tenant, explain):
    # A sampler keeps each failed trace, and one in 16 of the others.
    kept = [Shop().export(start, 50, trace_state="ot=th:f") for start in (BASELINE, WINDOW)]
    service.feed([*kept, Shop(refused=True).export(WINDOW, 50, seed=1)], tenant=tenant)

    answer = explain()

    assert answer["errors"]["after"] == pytest.approx(1 / 17)
    assert answer["causes"][0]["evidence"][0]["after"] == pytest.approx(1 / 17)


@pytest.mark.slow
def test_spans_that_were_sent_twice_count_once(service, tenant, explain):
    service.feed([Shop().export(WINDOW)], tenant=tenant)

    assert explain(Shop())["verdict"] == "no_change"


def feed_gateway(service, tenant, add_spans, server_start=0):
    """Store calls of a gateway to cart, which takes 10 ms in the baseline and 110 ms in the window."""
    spans = []
    for first, duration in ((BASELINE, 10 * MILLISECOND), (WINDOW, 110 * MILLISECOND)):
        for start in range(first, first + LENGTH - MINUTE, 4 * SECOND):
            root = span("GET", kind=SERVER, start=start, duration=duration + 4 * MILLISECOND)
            call = span("call", parent=root, kind=CLIENT, start=start, duration=duration + 2 * MILLISECOND)
            server = span("GET", parent=call, kind=SERVER, start=start + server_start, duration=duration)
            spans += [("gateway", root), ("gateway", call), ("cart", server), *add_spans(root, call)]
    service.feed([request(group_by_service(spans))], tenant=tenant)


def wait_beside(root, call):
    duration = call.end_time_unix_nano - call.start_time_unix_nano
    return [("gateway", span("filter", parent=root, start=call.start_time_unix_nano, duration=duration))]


def form_cycle(root, call):
    first = span("first", trace_id=root.trace_id, parent=b"second..", start=root.start_time_unix_nano)
    return [("other", first), ("other", span("second", span_id=b"second..", parent=first, start=WINDOW))]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("add_spans", "server_start"),
    [(wait_beside, 0), (form_cycle, 0), (lambda *_: [], -3 * SECOND)],
    ids=["span that only waits", "cycle of parents", "wrong clock"],
)
def test_time_stays_with_the_slow_service(service, tenant, explain, add_spans, server_start):
    feed_gateway(service, tenant, add_spans, server_start)

    answer = explain(**{"from": WINDOW - MINUTE, "baseline_from": BASELINE - MINUTE})

    assert [own["service"] for own in answer["causes"]] == ["cart"]
    assert answer["latency"]["self_ns"] == pytest.approx(100 * MILLISECOND, rel=0.01)


@pytest.mark.slow
def test_range_of_decades_is_cheap_before_the_first_rollup(service, tenant):
    service.feed([Shop().export(WINDOW, 30)], tenant=tenant)

    assert service.get("/api/v1/explain", {"from": 0}, tenant=tenant)["verdict"] == "no_data"
