"""Rollups keep a limited number of span names for each service, with exact totals."""

import secrets
import string
from random import Random

import pytest
from spanhouse_storage.ingest import native

from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, frame, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 5) * MINUTE
RANGE = {"from": START, "to": START + MINUTE}


def spans_named(names):
    return [span(name, kind=SERVER, start=START) for name in names]


def random_words(count):
    rng = Random(1)
    return ["".join(rng.choices(string.ascii_lowercase, k=12)) for _ in range(count)]


@pytest.fixture(scope="module")
def get(service):
    tenant = secrets.token_hex(8)
    orders = [f"GET /v2/orders/{number}" for number in range(5000)]
    service.feed(
        [request({"ids": spans_named(orders[:2500]), "words": spans_named(random_words(3000))})], tenant=tenant
    )
    later = {"ids": [*orders[2500:], "GET /rare"], "words": ["frequent"] * 100, "tidy": ["GET /orders/1"]}
    service.feed([request({name: spans_named(names) for name, names in later.items()})], tenant=tenant)
    return lambda path, **parameters: service.get(f"/api/v1/{path}", RANGE | parameters, tenant=tenant)


def list_operations(get, name):
    return {row["operation"]: row["requests"] for row in get(f"services/{name}/operations")["operations"]}


def test_ids_beyond_the_budget_become_a_placeholder(get):
    operations = list_operations(get, "ids")

    assert (len(operations), sum(operations.values())) == (2002, 5001)
    assert (operations["GET /v2/orders/(id)"], operations["GET /rare"]) == (3000, 1)
    assert list_operations(get, "tidy") == {"GET /orders/1": 1}


def test_frequent_name_gets_a_row_beyond_the_budget(get):
    operations = list_operations(get, "words")

    assert (len(operations), operations["frequent"], operations["(other)"]) == (2002, 93, 1007)


def test_spans_are_found_by_their_own_name_and_by_that_of_their_row(get):
    name = "GET /v2/orders/4999"

    assert len(get("traces", service="ids", operation=name)["traces"]) == 1
    assert get("latency", service="ids", operation=name)["series"][0]["n"] == 1
    assert get("latency", service="words", operation="frequent")["series"][0]["n"] == 100
    assert get("traces", service="ids", operation="GET /v2/orders/(id)", limit=1)["traces"]


def test_finding_names_the_services(get):
    findings = get("instrumentation")["findings"]

    assert {row["service"] for row in findings if row["type"] == "too_many_names"} == {"ids", "words"}


def test_environments_beyond_the_budget_count_together(service, tenant):
    exports = [request({"web": spans_named(["GET /"])}, environment=f"review-{number}") for number in range(130)]
    service.feed(exports, tenant=tenant)

    answer = service.get("/api/v1/services", RANGE | {"environment": "(other)"}, tenant=tenant)

    assert answer["services"][0]["requests"] == 30


def test_segment_counts_once_if_it_is_repeated_with_another_budget(service, tenant, tmp_path):
    service.feed([request({"web": spans_named(random_words(2000))})], tenant=tenant)
    segment = tmp_path / "segment"
    segment.write_bytes(frame(request({"web": spans_named(["late"] * 3)}).SerializeToString(), tenant=tenant))

    service.store.insert_segment(segment, tenant)
    native._name_budgets.cache_clear()  # as after a restart
    service.store.insert_segment(segment, tenant)

    for table in ("red_1m", "red_1h", "red_1d"):
        sql = f"SELECT sum(spans) AS total FROM {table} WHERE tenant = {{tenant:String}}"
        assert service.store.rows(sql, {"tenant": tenant}) == [{"total": 2003}]
