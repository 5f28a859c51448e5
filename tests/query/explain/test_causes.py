"""Each fault of a generated shop leads to its cause."""

import pytest

from tests.query.explain.links import read_chart
from tests.query.explain.shop import BASELINE, LENGTH, MINUTE, OTHER_STATEMENT, WINDOW, Shop
from tests.query.metrics.ingest import feed
from tests.support.metrics import gauge, number
from tests.support.spans import MILLISECOND

pytestmark = pytest.mark.slow


def likely_cause(answer):
    assert answer["verdict"] == "likely", answer["summary"]
    assert answer["causes"][0]["text"] in answer["summary"]
    return answer["causes"][0]


def about(milliseconds):
    return pytest.approx(milliseconds * MILLISECOND, rel=0.15, abs=2 * MILLISECOND)


def test_network_delay_belongs_to_the_called_service(explain):
    answer = explain(Shop(network=200))

    cause = likely_cause(answer)
    (evidence,) = cause["evidence"]
    assert (cause["service"], evidence["type"], evidence["caller"]) == ("cart", "gap", "web")
    assert cause["text"].startswith("Calls from web wait on average 2")
    assert [answer["latency"][f"{part}_ns"] for part in ("gap", "self", "peer", "calls")] == [
        about(200),
        *[about(0)] * 3,
    ]
    assert [own["service"] for own in answer["causes"]] == ["cart", "web"]


@pytest.mark.parametrize("delay", [110, 120, 130])
def test_parts_add_up_and_rounding_invents_no_change_of_calls(explain, delay):
    latency = explain(Shop(network=delay))["latency"]

    assert latency["calls_ns"] == 0
    assert latency["self_ns"] + latency["gap_ns"] + latency["peer_ns"] == latency["after_ns"] - latency["before_ns"]


def test_slow_instance_is_named_with_its_zone(explain):
    cause = likely_cause(explain(Shop(zone_b=150)))

    assert cause["service"] == "catalog"
    assert cause["text"].startswith("The change is in one of 2 instances of catalog (catalog-b, b), where it adds 1")
    assert {own["value"] for own in cause["attributes"]} == {"catalog-b", "b"}


def test_bad_release_is_named_with_its_version(explain):
    answer = explain(Shop(bad_release=True))

    cause = likely_cause(answer)
    assert [own["service"] for own in answer["causes"]] == ["cart"]
    assert cause["text"].startswith("The change is in version 1.1 of cart. Across all instances: POST /order in")
    assert answer["summary"].endswith(cause["text"])
    assert [trigger["text"] for trigger in answer["triggers"]] == ["cart runs the new version 1.1."]
    assert (answer["errors"]["before"], answer["errors"]["after"]) == (0, pytest.approx(0.5, abs=0.12))


def test_slow_statement_is_named_with_its_text(explain):
    answer = explain(Shop(statement=200))

    cause = likely_cause(answer)
    assert (cause["service"], cause["evidence"][0]["type"]) == ("postgresql", "peer")
    assert cause["text"].endswith(f'; the statement is "{OTHER_STATEMENT}".')
    assert answer["latency"]["peer_ns"] == pytest.approx(100 * MILLISECOND, rel=0.3)


def test_lagging_queue_belongs_to_its_consumer_and_slows_no_request(explain):
    answer = explain(Shop(queue=3000))

    cause = likely_cause(answer)
    assert (cause["service"], cause["evidence"][0]["after_ns"]) == ("shipping", about(3000))
    assert answer["latency"]["after_ns"] - answer["latency"]["before_ns"] == about(0)


def test_stopped_consumer_is_named(explain):
    cause = likely_cause(explain(Shop(has_consumer=False)))

    assert cause["text"].startswith("shipping receives 0 % of the messages")


def test_two_faults_are_the_first_causes_and_neither_is_likely(explain):
    answer = explain(Shop(network=60, own={"catalog": 60}))

    assert answer["verdict"] == "unclear"
    assert {own["service"] for own in answer["causes"][:2]} == {"cart", "catalog"}
    assert (answer["latency"]["gap_ns"], answer["latency"]["self_ns"]) == (about(60), about(60))


@pytest.mark.parametrize("percentile", [{}, {"percentile": 95}])
def test_chance_is_no_change(explain, percentile):
    answer = explain(Shop(), **percentile)

    assert (answer["verdict"], answer["causes"], answer["mix"]) == ("no_change", [], None)
    assert (answer["baseline"]["traces"], answer["window"]["traces"], answer["window"]["kept"]) == (150, 150, 1)


def test_call_without_an_answer_is_a_failure_of_the_peer(explain):
    cause = likely_cause(explain(Shop(refused=True)))

    assert cause["service"] == "cart"
    assert (
        cause["text"] == "cart sends no spans, and calls to it from web fail in 100 % of their traces instead of 0 %."
    )


def test_timeout_belongs_to_the_service_that_was_still_working(explain):
    cause = likely_cause(explain(Shop(own={"cart": 500}, timeout=100)))

    assert cause["service"] == "cart"
    assert any(own["text"].startswith("Calls from web to cart time out") for own in cause["evidence"])


def test_repeated_statement_belongs_to_the_service_that_repeats_it(explain):
    answer = explain(Shop(queries=12))

    cause = likely_cause(answer)
    assert cause["text"].startswith("GET /products in catalog makes 12 calls instead of 1,")
    assert f'"{OTHER_STATEMENT}" 6' in cause["text"]
    assert answer["latency"]["calls_ns"] == about(55)


def test_request_that_ends_early_without_an_error_is_found(explain):
    cause = likely_cause(explain(Shop(skips_cart=True)))

    assert (cause["service"], cause["evidence"][0]["missing"]) == ("web", ["POST /order in cart"])


def test_changed_mix_of_traffic_is_no_slower_service(service, tenant, explain):
    service.feed([Shop(reports=0.05).export(BASELINE), Shop(reports=0.5).export(WINDOW)], tenant=tenant)

    answer = explain()

    assert (answer["verdict"], answer["mix"]["operation"]) == ("no_change", "GET /report")
    assert answer["mix"]["added_ns"] == about((answer["latency"]["after_ns"] - answer["latency"]["before_ns"]) / 1e6)
    assert "The mix of traffic adds" in answer["summary"]


def test_percentile_is_explained_by_the_requests_in_the_tail(explain):
    median = explain(Shop(tail=400), traces=400, percentile=50)["latency"]
    answer = explain(percentile=99)

    assert median["after_ns"] - median["before_ns"] == about(0)
    assert answer["latency"]["self_ns"] == pytest.approx(450 * MILLISECOND, rel=0.25)
    assert answer["causes"][0]["service"] == "cart"


def test_slowdown_of_all_services_has_no_likely_cause(explain):
    answer = explain(Shop(factor=3))

    assert answer["verdict"] == "unclear"
    assert ". Most services have become slower. " in answer["summary"]


@pytest.mark.parametrize("has_effect", [True, False])
def test_pod_near_its_limit_is_evidence_if_requests_suffer(service, tenant, compare, has_effect):
    points = [number(usage, at=at + MINUTE) for usage, at in ((0.2, BASELINE), (0.95, WINDOW))]
    feed(service, tenant, {"web": [gauge("k8s.pod.cpu_limit_utilization", *points)]})

    answer = compare(lambda trace: trace.root(trace.time(25, 100 if has_effect else 25)))

    assert ("A pod of web uses 95 % of its CPU limit, instead of at most 20 %." in answer["summary"]) == has_effect
    usage = [own for cause in answer["causes"] for own in cause["evidence"] if own["type"] == "usage"]
    assert [read_chart(service, tenant, own, WINDOW + MINUTE) for own in usage] == [[0.95]] * has_effect


@pytest.mark.parametrize("shop", [Shop(zone_b=150), Shop(bad_release=True), Shop(statement=200), Shop(network=200)])
def test_filter_finds_the_examples_and_no_trace_of_the_baseline(service, tenant, explain, shop):
    evidence = likely_cause(explain(shop, traces=60))["evidence"][0]

    def search(start):
        parameters = {"q": evidence["q"], "from": start, "to": start + LENGTH, "limit": 100}
        return {own["trace_id"] for own in service.get("/api/v1/traces", parameters, tenant=tenant)["traces"]}

    assert len(search(WINDOW) & set(evidence["examples"])) == 3
    assert not search(BASELINE)
