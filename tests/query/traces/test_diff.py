"""Comparisons of stored traces, and the list of repeated steps."""

import pytest
from spanhouse_query.traces import sample_plan
from spanhouse_query.traces.diff import stored

from tests.support.clock import NOW
from tests.support.spans import MILLISECOND, SECOND
from tests.support.suites import CONTRACT, STOCK, USER, basket, write_requests

RELEASE = NOW - 300 * SECOND
TEXTS = ["SELECT * FROM contracts WHERE customer = ?", "SELECT * FROM stock WHERE sku = ?"]
VERSIONS = {"baseline_version": "1", "version": "2"}
RANGES = {"baseline_from": RELEASE - 1000 * SECOND, "baseline_to": RELEASE, "from": RELEASE}


@pytest.fixture(scope="module")
def get(service):
    """Store a release that makes every sixth request slow. Return a function for the answers of its tenant."""
    home = [("GET /", [USER, *(f"http://cart/items/{number}" for number in range(6))])] * 10
    slow = basket(60, is_slow=lambda number: number % 6 == 0)
    exports = [
        write_requests(basket(60) + home, start=RELEASE - 600 * SECOND),
        write_requests(slow + home, start=RELEASE, version="2", times={CONTRACT: 500, STOCK: 5}),
    ]
    service.feed(exports, tenant="release")
    return lambda path, **parameters: service.get(f"/api/v1{path}", parameters, tenant="release")


def describe(changes):
    return [(change["request"], change["type"], [step["text"] for step in change["steps"]]) for change in changes]


@pytest.mark.parametrize(
    "sides", [VERSIONS, RANGES, {"baseline_q": "service.version = '1'", "q": "service.version = '2'"}]
)
def test_versions_ranges_and_filters_show_the_same_change(get, sides):
    answer = get("/diff", service="shop", **sides)
    assert (answer["verdict"], answer["summary"]) == ("failed", "1 of 2 requests does more work.")
    assert describe(answer["changes"]) == [("GET /basket/", "more", TEXTS)]
    assert (answer["changes"][0]["affected"], answer["changes"][0]["common"]) == (10, {"customer.tier": "contract"})


def test_two_traces_differ_statement_by_statement(get):
    (change,) = get("/diff", **VERSIONS)["changes"]
    comparison = get("/traces/compare", trace=change["example"], base=change["baseline_example"])
    answer = get("/diff", trace=change["example"], baseline_trace=change["baseline_example"])
    assert describe(comparison["changes"]) == describe(answer["changes"]) == [("GET /basket/", "more", TEXTS)]
    rows = [(row["path"][-1], row["trace"]["spans"], row["base"]["spans"]) for row in comparison["differences"][:2]]
    assert rows == [(f"shop: {TEXTS[0]} at postgresql", 1, 0), (f"shop: {TEXTS[1]} at postgresql", 20, 0)]
    (repeated,) = get(f"/traces/{change['example']}/analysis")["repeated"]
    assert (repeated["step"], repeated["calls"]) == (TEXTS[1], 20)


def test_unknown_version_is_no_pass(get):
    assert get("/diff", baseline_version="0", version="2")["verdict"] == "no_data"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "limit", "value"), [(stored.read_sample, "__defaults__", (200,)), (sample_plan, "MAX_ROWS", 1000)]
)
def test_sample_is_marked(get, monkeypatch, module, limit, value):
    monkeypatch.setattr(module, limit, value)
    answer = get("/diff", **VERSIONS)
    assert answer["after"]["is_sample"]
    assert 0 < answer["after"]["requests"] < 70


@pytest.mark.parametrize("start", [RELEASE - 1000 * SECOND, RELEASE])
def test_repeated_steps_have_their_cost_and_their_version(get, start):
    stock, items = get("/repeated-steps", **{"from": start})["steps"]
    assert (stock["request"], stock["text"], stock["calls"]) == ("GET /basket/", TEXTS[1], 20)
    assert stock["total_ns"] == pytest.approx(10 * 20 * 5 * MILLISECOND, rel=0.05)
    assert (stock["version"], stock["previous_version"]) == ("2", "1")
    assert (items["text"], items["version"], items["previous_version"]) == ("GET /items/{id}", "1", None)


def test_explain_names_the_same_steps(get):
    answer = get("/explain", service="shop", **RANGES)
    evidence = answer["causes"][0]["evidence"][0]
    assert (answer["verdict"], evidence["type"], evidence["new"]) == ("likely", "calls", TEXTS)
    assert f'"{TEXTS[0]}" once instead of 0 (+' in answer["summary"]
    assert f'"{TEXTS[1]}" 20 times instead of 0 (+' in answer["summary"]
