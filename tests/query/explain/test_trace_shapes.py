"""Traces whose shape must not hide a cause or suggest a wrong one. Times are milliseconds within a trace."""

import pytest

from tests.support.spans import CLIENT, INTERNAL, SERVER, key_values

pytestmark = pytest.mark.slow


def query_after_parallel_calls(trace):
    calls, query = trace.time(100), trace.time(10, 110)
    root = trace.root(calls + query + 5)
    for _ in range(20):
        trace.call(root, "shard", 1, 1 + calls)
    trace.query(root, calls + 2, calls + 2 + query)


def slower_branch_that_delays_nothing(trace):
    search = trace.time(400)
    root = trace.root(search + trace.time(10, 150))
    trace.call(root, "search", 0, search)
    trace.call(root, "ads", 0, trace.time(20, 250))


def background_call(trace):
    trace.call(trace.root(trace.time(30, 150)), "audit", 2, trace.time(500))


def call_that_always_fails(trace):
    root = trace.root(trace.time(30), error=trace.is_window and trace.number % 2)
    trace.call(root, "flags", 1, 5, error=True)


def cancelled_parallel_call(trace):
    fails = trace.is_window and trace.number % 2
    root = trace.root(15 if fails else 60, error=fails)
    trace.call(root, "payment", 1, 9, error=fails)
    trace.call(root, "catalog", 1, 11 if fails else 50, error=fails)


def more_failures_than_half(trace):
    trace.root(trace.time(20), error=trace.is_window or trace.number % 5 < 3)


def ids_in_names(trace):
    cart = trace.time(30, 400)
    trace.call(trace.root(cart + 10), "cart", 2, cart, f"GET /cart/{trace.is_window:d}{trace.number}")


def renamed_operation(trace):
    cart = trace.time(30, 400)
    trace.call(trace.root(cart + 10), "cart", 2, cart, "GET /cart" if trace.is_window else "HTTP GET")


@pytest.mark.parametrize(
    ("write", "cause"),
    [
        (query_after_parallel_calls, "postgresql"),
        (slower_branch_that_delays_nothing, "web"),
        (background_call, "web"),
        (call_that_always_fails, "web"),
        (cancelled_parallel_call, "payment"),
        (more_failures_than_half, "web"),
        (ids_in_names, "cart"),
        (renamed_operation, "cart"),
    ],
)
def test_cause_is_found(compare, write, cause):
    answer = compare(write)

    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", cause)


@pytest.mark.parametrize("kind", [CLIENT, SERVER])
def test_lost_spans_are_no_likely_cause(compare, kind):
    def write(trace):
        cart, lost = trace.time(80), kind if trace.is_window and trace.number % 2 else None
        trace.call(trace.root(cart + 10), "cart", 2, cart, lost=lost)

    answer = compare(write)

    assert answer["verdict"] == "unclear"
    assert answer["summary"].endswith("but spans of these traces seem to be lost.")


def test_statement_of_a_more_frequent_operation_is_not_slower(compare):
    def write(trace):
        is_report = trace.number % (2 if trace.is_window else 10) == 0
        query = trace.time(300 if is_report else 5)
        trace.query(trace.root(query + 5, "GET /report" if is_report else "GET /item"), 1, 1 + query)

    answer = compare(write)

    assert (answer["verdict"], answer["mix"]["operation"]) == ("no_change", "GET /report")


def test_slower_requests_without_a_cause_are_a_change(compare):
    answer = compare(lambda trace: trace.root(trace.time(1000, 1350)))

    assert (answer["verdict"], answer["causes"]) == ("unclear", [])
    assert answer["summary"].startswith("Requests of web take on average 1.3")


def test_failures_without_a_status_have_a_cause(compare):

    def write(trace):
        status = {"http.response.status_code": 503 if trace.is_window and trace.number % 2 else 200}
        client = trace.add("web", "GET", CLIENT, 1, 20, trace.root(25, attributes=status), attributes=status)
        trace.add("cart", "GET /items", SERVER, 2, 19, client, attributes=status)

    answer = compare(write)

    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", "cart")
    assert "503" in answer["summary"]


def test_internal_spans_are_requests_and_calls(compare):

    def write(trace):
        query = trace.time(10, 200)
        job = trace.add("worker", "run", INTERNAL, 0, query + 5, b"upstream")
        job.flags = 0x300
        trace.add("worker", "query", INTERNAL, 1, 1 + query, job, attributes={"db.type": "redis"})

    answer = compare(write)

    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", "redis")


def test_exception_with_a_numeric_type_is_named(compare):
    def write(trace):
        root = trace.root(20, error=trace.is_window and trace.number % 2)
        if root.status.code:
            thrown = {"exception.type": "13", "exception.message": "13 INTERNAL: no such product"}
            root.events.add(name="exception", attributes=key_values(thrown))

    assert '"INTERNAL: no such product"' in compare(write)["summary"]


def test_headline_of_added_calls_names_no_time(compare):
    def write(trace):
        queries = 12 if trace.is_window else 1
        root = trace.root(trace.time(20) + 10 * queries)
        for number in range(queries):
            trace.query(root, 1 + 10 * number, 10 + 10 * number)

    assert compare(write)["headline"] == "web makes more calls"
