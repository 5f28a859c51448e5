"""The rule by which two runs of a test suite pass or fail."""

import random

import pytest
from spanhouse_query.traces.diff.comparison import compare
from spanhouse_query.traces.diff.files import read_requests
from spanhouse_query.traces.diff.rules import Rules

from tests.support.spans import CLIENT, SERVER, request, span
from tests.support.suites import CONTRACT, STOCK, USER, basket, write_requests

SITE = "SELECT id, domain, name, language FROM sites WHERE id = 1"
WIDER_SITE = SITE.replace("language", "language, theme")


def read(export):
    return read_requests(export.SerializeToString())


def diff(before, after, *, is_live=False, options=None, **rules):
    sides = read(write_requests(before)), read(write_requests(after, seed=1, **options or {}))
    return compare(*sides, Rules(**rules), is_live=is_live)


def stock(*counts, name="GET /a"):
    return [(name, [USER] + [STOCK] * count) for count in counts]


def test_change_in_some_requests_is_named_with_what_they_share():
    result = diff(basket(60), basket(60, is_slow=lambda number: number % 6 == 0), options={"times": {CONTRACT: 500}})

    (change,) = result.changes
    assert (result.verdict, result.summary) == ("failed", "1 of 1 request does more work.")
    assert change.text == '3 → 24 steps a request, in 10 of 60 requests (customer.tier = "contract")'
    assert [(step.note, step.after, step.text) for step in change.steps] == [
        ("new", 1, "SELECT * FROM contracts WHERE customer = ?"),
        ("repeated in a loop", 20, "SELECT * FROM stock WHERE sku = ?"),
    ]
    assert [step.added_ns for step in change.steps] == pytest.approx([500e6, 40e6], rel=0.2)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(stock(*[0] * 60), stock(*[0] * 59, 1), id="a single request"),
        pytest.param(stock(2, 2, 9), stock(2, 3, 9), id="below the maximum"),
        pytest.param(stock(2, 2, 9), stock(3, 3, 9, 9), id="with more requests"),
        pytest.param(stock(1, 1, 1), stock(0, 0, 0, 0, 1, 1, 5), id="with more cheap requests"),
        pytest.param(stock(*[0, 2] * 30), stock(*[0, 2] * 15, 22), id="with fewer requests"),
        pytest.param([("GET /a", [SITE])] * 30, [("GET /a", [])] * 29 + stock(5), id="while the others do less"),
        pytest.param(stock(1) + stock(1, name="GET /b"), stock(0) + stock(3, name="GET /b"), id="more than has moved"),
        pytest.param([*stock(0), ("", [STOCK] * 30)], stock(4), id="while a test is deleted"),
        pytest.param(stock(0) + stock(30, name="GET /old"), stock(4), id="while a loop is deleted"),
        pytest.param(
            stock(1) + stock(21, 1, name="GET /b"),
            stock(21) + stock(1, name="GET /b"),
            id="while a large test is deleted",
        ),
        pytest.param(
            stock(0) + stock(12, name="GET /b"),
            stock(10) + stock(0, name="GET /b"),
            id="while another loop is repaired",
        ),
        pytest.param([("GET /a", [SITE])], [("GET /a", [WIDER_SITE] * 2)], id="rewritten and more often"),
    ],
)
def test_more_steps_fail(before, after):
    result = diff(before, after)
    assert result.verdict == "failed"
    assert result.changes[0].steps[0].type in ("added", "more")


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(stock(2, 2, 9), stock(9, 2, 2), id="another order"),
        pytest.param(stock(2, 2, 9), stock(2, 2, 9, 9, 9, 5), id="more requests"),
        pytest.param(stock(2, 2, 9), stock(9), id="fewer requests"),
        pytest.param(stock(2), stock(2) + stock(30, name="GET /new"), id="a new request"),
        pytest.param(stock(1, 1, 1), stock(3, 0, 0, 0), id="a cache within a name"),
        pytest.param(stock(1, 0) + stock(0, name="GET /b"), stock(0, 0) + stock(1, name="GET /b"), id="across names"),
        pytest.param([*stock(0), ("", [STOCK] * 31)], [*stock(1), ("", [STOCK] * 30)], id="a cache of a fixture"),
        pytest.param(stock(0) + stock(8, name="GET /b"), stock(8) + stock(0, name="GET /b"), id="a large cache"),
        pytest.param(stock(0) + stock(1, name="GET /old"), stock(1), id="a cache of a deleted request"),
        pytest.param(
            [("GET /a", [SITE]), ("GET /b", [])], [("GET /a", []), ("GET /b", [WIDER_SITE])], id="a rewritten cache"
        ),
        pytest.param(stock(20, 3), [("GET /a", [USER, CONTRACT])] * 2, id="one statement for a loop"),
        pytest.param([("GET /a", ["http://a:40001/x/1"])], [("GET /a", ["http://a:50002/x/b7"])], id="other ids"),
        pytest.param([("GET /a", ["http://a/users/ann"])], [("GET /a", ["http://a/users/bob"])], id="other words"),
    ],
)
def test_the_same_work_passes(before, after):
    assert diff(before, after).verdict == "passed"


def run_suite(rng, extra=()):
    """Return the requests of tests in random order. The first one that needs an entry of a cache fills it."""
    tests = [(f"GET /{'abcd'[n % 4]}" if n % 7 else "", n % 5, {n % 3, n % 11}) for n in range(40)]
    cache, requests = set(), []
    for name, count, keys in rng.sample(tests, len(tests)):
        requests.append((name, [USER] * count + [SITE] * len(keys - cache)))
        cache |= keys
    rng.choice([texts for name, texts in requests if name]).extend(extra)
    return requests


def test_random_orders_pass_until_one_request_gains_a_step():
    rng = random.Random(0)
    baseline = run_suite(rng)
    assert {diff(baseline, run_suite(rng)).verdict for _ in range(20)} == {"passed"}
    assert {diff(baseline, run_suite(rng, [text])).verdict for text in (USER, STOCK) * 5} == {"failed"}


def test_new_loop_does_not_blame_the_request_that_fills_a_cache():
    before = stock(0) + stock(0, name="GET /b") + stock(1, name="GET /c")
    after = stock(20) + stock(1, name="GET /b") + stock(0, name="GET /c")
    assert [change.request for change in diff(before, after).changes if change.violations] == ["GET /a"]


def test_prefetch_adds_a_step_only_to_the_request_without_items():
    (change,) = diff(stock(0, 4, 9), [("GET /a", [USER, CONTRACT])] * 3).changes
    assert change.text == "1 → 2 steps a request, in 1 of 3 requests"


def test_rewritten_statement_is_changed():
    (change,) = diff([("GET /a", [USER, SITE])] * 3, [("GET /a", [USER, WIDER_SITE])] * 3).changes
    (step,) = change.steps
    assert (change.type, step.type, "theme" in step.text, "theme" in step.previous) == ("same", "changed", True, False)


def test_statement_without_its_join_is_changed_and_the_lookup_is_added():
    joined = SITE.replace("WHERE", "JOIN users ON users.id = owner WHERE")
    (change,) = diff([("GET /a", [joined])], [("GET /a", [USER, SITE])]).changes
    assert [(step.type, "sites" in step.text) for step in change.steps] == [("added", False), ("changed", True)]


def test_slower_and_failing_steps_are_shown_and_pass():
    result = diff(stock(*[1] * 20), stock(*[1] * 20), options={"times": {STOCK: 50}, "failing": [USER]})
    assert result.verdict == "passed"
    assert [(step.type, step.affected) for step in result.changes[0].steps] == [("slower", 20), ("failing", 20)]


@pytest.mark.parametrize(
    ("rules", "verdict"),
    [
        ({"allow": ["from stock"]}, "passed"),
        ({"allow": ["GET /a: SELECT … FROM stock"]}, "passed"),
        ({"allow": ["get a: SELECT ... FROM stock"]}, "passed"),
        ({"allow": ["GET /b: stock"]}, "failed"),
        ({"allow": ["users"]}, "failed"),
        ({"max_added": 3}, "passed"),
        ({"max_added": 2}, "failed"),
        ({"max_added": 3, "max_steps": 5}, "passed"),
        ({"max_added": 3, "max_steps": 4}, "failed"),
        ({"max_added": 3, "max_repeats": 3}, "failed"),
        ({"allow": ["stock"], "max_repeats": 1, "max_steps": 1}, "passed"),
    ],
)
def test_rules_allow_and_limit_steps(rules, verdict):
    assert diff(stock(1, 1), stock(1, 4), **rules).verdict == verdict


def test_limits_apply_to_new_requests():
    result = diff(stock(1), stock(1) + stock(30, name="GET /new"), max_repeats=10)
    assert result.changes[0].violations == [
        "a step runs 30 times, and the limit is 10: SELECT * FROM stock WHERE sku = ?"
    ]


def test_summary_names_the_requests_that_were_not_compared():
    result = diff(stock(1) + stock(1, name="GET /old"), stock(1) + stock(30, name="GET /new"))
    assert result.summary.endswith("1 ran only before, and could not be compared. 1 is new, 1 with a loop.")


def test_nothing_passes_without_a_common_request():
    assert diff(stock(1), stock(1, name="GET /b")).verdict == "no_data"


def test_live_traffic_varies_without_a_change():
    rng = random.Random(0)

    def traffic(count, factor=1):
        return stock(*(factor * int(rng.expovariate(0.3)) for _ in range(count)))

    assert [diff(traffic(100), traffic(count), is_live=True).changes for count in (30, 100, 200)] == [[]] * 3
    assert diff(traffic(100), traffic(100, 3), is_live=True).verdict == "failed"
    assert diff(stock(*[1] * 60), stock(*[1] * 59, 2), is_live=True).verdict == "failed"


def test_one_more_rare_path_is_no_change_in_live_traffic():
    usual, rare = stock(*[1] * 27), [("GET /a", [USER, SITE])] * 3

    assert diff([*usual, *rare], [*usual, *rare, ("GET /a", [USER, STOCK, CONTRACT])], is_live=True).changes == []


@pytest.mark.parametrize("duration", [10, 90])
def test_request_in_the_span_of_a_test_counts_whatever_its_duration(duration):
    test = span("test_basket", start=10**18, duration=100)
    served = span("GET /basket/", kind=SERVER, parent=test, start=10**18, duration=duration)
    orm = span("Basket.find", kind=CLIENT, parent=served)
    query = span("SELECT", kind=CLIENT, parent=orm, attributes={"db.system.name": "mysql", "db.query.text": USER})
    requests = read(request({"shop": [test, served, orm, query]})).requests
    assert {own.name: own.total for own in requests} == {"test_basket": 0, "GET /basket/": 1}
