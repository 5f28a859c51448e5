import pytest
from spanhouse_demo.topology import CHECKOUT_PAYMENT, JOURNEYS, SERVICES, SHOPPER_STOREFRONT, Edge, expected_calls
from spanhouse_query.thresholds import is_failing

from tests.demo.expectations import EDGES, expected_failures, kinds_of


def test_same_seed_creates_the_same_journeys():
    assert kinds_of(3, 200) == kinds_of(3, 200)


def test_other_seed_creates_other_journeys():
    assert kinds_of(3, 200) != kinds_of(4, 200)


def test_first_journeys_of_long_runs_do_not_depend_on_their_number():
    assert kinds_of(3, 1000)[:300] == kinds_of(3, 300)


@pytest.mark.parametrize("journeys", [len(JOURNEYS), 20, 240])
def test_short_run_has_each_kind(journeys):
    kinds = kinds_of(3, journeys)

    assert len(kinds) == journeys
    assert set(kinds) == set(JOURNEYS)


@pytest.mark.parametrize(
    ("edge", "kinds_with_error"),
    [
        (SHOPPER_STOREFRONT, {"dead_link", "declined_card", "bank_outage"}),
        (CHECKOUT_PAYMENT, {"declined_card", "bank_outage"}),
    ],
)
def test_first_errors_are_too_few_to_count_as_failing(edge, kinds_with_error):
    for seed in range(1, 51):
        calls = errors = 0
        for kind in kinds_of(seed, 240):
            calls += JOURNEYS[kind].calls[edge]
            errors += kind in kinds_with_error
            assert not is_failing(calls, calls, errors), f"{errors} of {calls} calls with the seed {seed}"


def test_edges_connect_services_queues_and_peers():
    names = {service.name for service in SERVICES}
    queues = {edge.server for edge in EDGES if edge.connection == "messaging"} - names

    for edge in EDGES:
        assert edge.client in names | (queues if edge.connection == "messaging" else set())
        assert (edge.server in names | queues) == (edge.connection not in ("database", "external"))


def test_calls_of_journeys_add_up():
    assert {Edge("shopper", "storefront"): 3, Edge("storefront", "catalog"): 3}.items() <= expected_calls(
        ["search", "deep_search"]
    ).items()


def test_failures_are_among_the_calls():
    assert expected_failures(JOURNEYS) <= expected_calls(JOURNEYS)
