"""Instances, zones, proxies and other clients as causes. Times are milliseconds within a trace."""

import re

import pytest

from tests.query.explain.links import count_traces
from tests.support.spans import CLIENT, INTERNAL, SERVER

DATABASE = {"db.system.name": "postgresql", "server.address": "db"}


def serve(trace, service, query_time):
    call = trace.add("web", "GET", CLIENT, 1, query_time + 9, trace.root(query_time + 10))
    server = trace.add(service, "GET /items", SERVER, 2, query_time + 8, call)
    trace.add(service, "SELECT", CLIENT, 3, query_time + 3, server, attributes=DATABASE)


def test_zone_is_the_cause_of_slow_queries_in_two_services(compare):
    def write(trace):
        zone = "ab"[trace.number // 2 % 2]
        serve(trace, f"{('cart', 'stock')[trace.number % 2]}@{zone}", trace.time(5, 200 if zone == "b" else 5))

    answer = compare(write)

    (cause,) = answer["causes"]
    assert (cause["shared"]["value"], sorted(cause["shared"]["services"])) == ("b", ["cart", "stock"])
    assert re.fullmatch(r"The zone b \(with .*\) takes (1[89]|2[01])\d ms longer", answer["headline"])


@pytest.mark.slow
@pytest.mark.parametrize(("slow_zones", "cause", "place"), [("b", "cart", "cart-b"), ("ab", "postgresql", None)])
def test_database_is_the_cause_only_if_it_is_slow_for_all_instances(compare, slow_zones, cause, place):
    def write(trace):
        zone = "ab"[trace.number % 2]
        serve(trace, f"cart@{zone}", trace.time(5, 200 if zone in slow_zones else 5))

    first = compare(write)["causes"][0]

    assert (first["service"], first["shared"] and first["shared"]["value"]) == (cause, place)


@pytest.mark.slow
@pytest.mark.parametrize("ran_together", [True, False])
def test_load_is_uneven_only_if_instances_shared_it_before(service, tenant, compare, ran_together):
    def write(trace):
        usual = "abc"[trace.number % 3 if ran_together else trace.number // 27]
        trace.add(f"web@{'c' if trace.is_window else usual}", "GET /page", SERVER, 0, trace.time(20, 300))

    answer = compare(write)

    assert ("web-c gets 100 % of the calls to web instead of at most 34 %" in answer["summary"]) == ran_together
    loads = [own for own in answer["causes"][0]["evidence"] if own["type"] == "load"]
    assert [count_traces(service, tenant, own) for own in loads] == [80] * ran_together


@pytest.mark.slow
@pytest.mark.parametrize(("address", "start", "is_named"), [("db", 0, True), ("db", 1000, False), ("other", 0, False)])
def test_new_statement_of_another_client_must_overlap_at_the_same_peer(compare, address, start, is_named):
    def write(trace):
        serve(trace, "cart", trace.time(5, 400))
        if trace.is_window:
            job = trace.add("reports", "nightly", INTERNAL, start, start + 600)
            attributes = DATABASE | {"server.address": address, "db.query.text": "LOCK TABLE items"}
            trace.add("reports", "LOCK", CLIENT, start, start + 600, job, attributes=attributes)

    answer = compare(write, service="web")

    assert ('reports sends "LOCK TABLE items" to postgresql' in answer["summary"]) == is_named


@pytest.mark.slow
@pytest.mark.parametrize(("status", "ending"), [(429, "."), (502, ", or it did not finish them.")])
def test_failed_calls_without_a_server_span(compare, status, ending):
    def write(trace):
        fails = bool(trace.is_window and trace.number % 2)
        attributes = {"server.address": "10.0.0.7", "http.response.status_code": status if fails else 200}
        call = trace.add("web", "GET", CLIENT, 1, 20, trace.root(25, error=fails), error=fails, attributes=attributes)
        if not fails:
            trace.add("stock", "GET /items", SERVER, 2, 19, call)

    assert compare(write)["summary"].endswith(f"they have no server span, so they did not reach stock{ending}")
