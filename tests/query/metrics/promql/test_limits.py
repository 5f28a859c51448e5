"""Queries that are too large are rejected, and queries that were cancelled end."""

import threading

import anyio
import pytest
from spanhouse_query.metrics.clickhouse.points.evaluation import PointEvaluation
from spanhouse_query.metrics.promql.errors import BadExpression
from spanhouse_query.metrics.promql.parser import parse, selectors_in
from spanhouse_query.metrics.promql.regex import group_names
from spanhouse_query.metrics.promql.worker_thread import WorkerCancelled, run_in_worker
from spanhouse_query.metrics.series.limits import Budget, TooManySamples

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API, at
from tests.support.metrics import gauge, number
from tests.support.spans import SECOND


def test_budget_limits_samples_of_all_reads():
    budget = Budget(samples=10)
    budget.count_samples(6)

    with pytest.raises(TooManySamples, match="samples; select fewer series or a shorter range"):
        budget.count_samples(5)


def test_budget_rejects_large_matrix():
    with pytest.raises(TooManySamples, match="1,000 series at 101 steps have more than 100,000 values"):
        Budget(cells=100_000).check_cells(1_000, 101)


@pytest.mark.slow
@pytest.mark.parametrize("query", ["last_over_time(g[1d])", "sum by (n) (rate(g[1d]))", "max by (n, job) (g)"])
def test_large_result_is_rejected_before_samples_are_read(service, tenant, query, monkeypatch):
    points = [number(1, {"n": n}, at=at(0)) for n in range(3_000)]
    feed(service, tenant, {"web": [gauge("g", *points, unit="")]})
    parameters = {"query": query, "start": at(0) / SECOND, "end": at(11_000) / SECOND, "step": "1"}
    monkeypatch.delattr(PointEvaluation, "evaluate")  # what reads samples

    response = service.response(f"{API}/query_range", parameters, tenant=tenant)

    assert (response.status_code, response.json()["errorType"]) == (422, "execution")
    assert "more than 10,000,000 values" in response.json()["error"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "answer"),
    [
        ("+".join(["1"] * 401), (200, None)),
        ("+".join(["1"] * 402), (422, "execution")),
        ("(" * 150_000 + "1" + ")" * 150_000, (422, "execution")),
        ("abs(" * 300 + "vector(1)" + ")" * 300, (422, "execution")),
        ("up{" + 'a=~"b",' * 15_000 + "}", (422, "execution")),
    ],
    ids=["many operators", "too many operators", "brackets", "functions", "matchers"],
)
def test_large_expression_is_rejected(service, query, answer):
    """Deep nesting would overflow the parser's stack and end the process."""
    response = service.client.post(f"{API}/query", data={"query": query})

    assert (response.status_code, response.json().get("errorType")) == answer


@pytest.mark.slow
@pytest.mark.parametrize(
    "query",
    [
        'up{a="' + "\\n" * 100_000 + '"}',
        "up{a=`" + "\n" * 100_000 + "`}",
        "up" + "#\n" * 100_000,
        '"' + '\\"' * 100_000,
    ],
    ids=["escapes", "lines of a raw text", "comments", "a text without end"],
)
def test_too_many_escapes_and_comments_are_rejected(query):
    with pytest.raises(BadExpression, match="escapes and comments, and can have at most 5000"):
        parse(query)


@pytest.mark.slow
@pytest.mark.parametrize("query", ["[" * 390 + "a " * 400_000, "offset" + " " * 900_000 + "x"])
def test_long_invalid_expression_is_rejected_in_linear_time(query):
    with pytest.raises(BadExpression):
        parse(query)


@pytest.mark.slow
def test_large_form_is_rejected(service):
    """The first part of a truncated form could be a valid query."""
    response = service.client.post(f"{API}/query", data={"query": "1" + " " * 2_000_000 + "+ 1"})

    assert (response.status_code, response.json()["type"]) == (413, "body-too-large")
    assert "larger than 1,048,576 bytes" in response.json()["detail"]


def test_matchers_do_not_count_as_nesting():
    (selector,) = selectors_in(parse("up{" + 'a!="b",' * 900 + "}"))
    assert len(selector.alternatives[0]) == 901


def test_selectors_in_aggregation_parameters_are_listed():
    assert len(selectors_in(parse("topk(scalar(some), others)"))) == 2


def test_group_names_are_found_in_linear_time():
    assert group_names("[" * 100_000) == {}


@pytest.mark.slow
@pytest.mark.parametrize("query", ["max_over_time(g[100y:1ms])", "g[100y:1ms]", "sum_over_time(vector(1)[1y:1s])"])
def test_subquery_with_too_many_steps_is_rejected(service, tenant, query):
    feed(service, tenant, {"web": [gauge("g", number(1, at=at(0)), unit="")]})

    response = service.response(f"{API}/query", {"query": query, "time": at(0) / SECOND}, tenant=tenant)

    assert (response.status_code, response.json()["errorType"]) == (422, "execution")
    assert "steps, more than the limit of 10,000,000" in response.json()["error"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("g @ -1.5", "@ modifier does not support times before 1970"),
        ("rate(g[5m] @ - 1e30)", "@ modifier does not support times before 1970"),
        ("g @ 1e12", "timestamp out of bounds for @ modifier"),
        ("g @ 1e30", "timestamp out of bounds for @ modifier"),
    ],
)
def test_timestamp_out_of_range_is_rejected(service, tenant, query, message):
    feed(service, tenant, {"web": [gauge("g", number(1, at=at(0)), unit="")]})

    response = service.response(f"{API}/query", {"query": query}, tenant=tenant)

    assert (response.status_code, response.json()["errorType"]) == (400, "bad_data")
    assert message in response.json()["error"]


@pytest.mark.slow
def test_at_sign_in_string_is_no_modifier(service):
    answer = service.get(f"{API}/query", {"query": 'label_replace(vector(1), "to", "x @ -1", "", "")'})

    assert answer["data"]["result"][0]["metric"] == {"to": "x @ -1"}


def test_cancelled_worker_ends_at_next_call():
    is_cancelled = threading.Event()

    def ask_on(ask):
        try:
            while True:
                ask(lambda: anyio.sleep(0.001))
        except WorkerCancelled:
            is_cancelled.set()
            raise

    async def wait_shortly():
        with anyio.move_on_after(0.05):
            await run_in_worker(ask_on)

    anyio.run(wait_shortly)

    assert is_cancelled.is_set()


def test_worker_gets_errors_of_its_calls():
    async def fail():
        raise ValueError("no")

    async def run():
        await run_in_worker(lambda ask: ask(fail))

    with pytest.raises(ValueError, match="no"):
        anyio.run(run)


@pytest.mark.slow
@pytest.mark.parametrize(
    "query",
    [
        "quantile_over_time(0.5, quantile_over_time(0.5, vector(1)[6h:1s])[6h:1s])",
        "sum_over_time(sum_over_time(vector(1)[2d:1s])[2d:1s])",
        "stddev_over_time(stddev_over_time(vector(1)[6h:1s])[6h:1s])",
        "double_exponential_smoothing(double_exponential_smoothing(vector(1)[9h:1s], 0.5, 0.5)[9h:1s], 0.5, 0.5)",
        'count_over_time(count_values("v", vector(time()))[1d:1s])',
    ],
)
def test_expensive_nested_subqueries_are_rejected(service, query):
    response = service.response(f"{API}/query", {"query": query})

    assert (response.status_code, response.json()["errorType"]) == (422, "execution")
    assert "exceeds the limit of" in response.json()["error"]


@pytest.mark.slow
def test_nested_means_of_infinite_values_are_evaluated_once(service):
    nested = "avg(" * 100 + "vector(1) / 0" + ")" * 100

    answer = service.get(f"{API}/query", {"query": nested})

    assert answer["data"]["result"][0]["value"][1] == "+Inf"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("function", "expected"),
    [
        ("quantile_over_time(0.9, %s)", 8.1),
        ("mad_over_time(%s)", 2.5),
        ("stdvar_over_time(%s)", 8.25),
        ("deriv(%s)", -5 / 11),
        ("sum_over_time(%s)", 45.0),
    ],
)
def test_windows_in_several_blocks_have_same_result(service, function, expected, monkeypatch):
    """Each window contains the numbers 0 to 9, so a block of 15 samples has one window."""
    monkeypatch.setattr("spanhouse_query.metrics.series.window_reduction._BLOCK", 15)
    monkeypatch.setattr("spanhouse_query.metrics.series.window_reduction._VISITS_BETWEEN_CHECKS", 15)
    query = function % "(vector(time()) % 10)[10s:1s]"

    answer = service.get(f"{API}/query_range", {"query": query, "start": "1000", "end": "1005", "step": "1"})

    assert float(answer["data"]["result"][0]["values"][-1][1]) == pytest.approx(expected)
