"""Metric queries of LogQL."""

import statistics

import pytest
from spanhouse_query.compat.loki import ranges

from tests.query.compat.loki.client import START, Loki
from tests.support.spans import SECOND

CART = [f"user=u{n % 2} n={value} took={value}ms size={value}KB" for n, value in enumerate([10, 40, 20, 30])]
STOCK = ['{"msg":"a","user":"u0","n":5}', '{"msg":"b","user":"u2","n":"many"}', "plain"]
OF_CART = '{service_name="cart"} | logfmt'
VALUES = f"{OF_CART} | unwrap n [1m]"


@pytest.fixture(scope="module")
def loki(service, shared_tenant):
    loki = Loki(service, shared_tenant)
    loki.store({"cart": CART}, {"pod": "p1", "job": "shop"})
    loki.store({"stock": STOCK}, {"pod": "p2", "job": "shop"})
    return loki


def test_sum_by_an_extracted_label(loki):
    assert loki.vector(f"sum by (user) (sum_over_time({VALUES})) > 30") == {"user=u1": 70}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        (f"sum(rate({OF_CART} [1m]))", 4 / 60),
        ('sum(bytes_over_time({service_name="cart"}[1m]))', len("".join(CART))),
        ('sum(bytes_rate(({service_name="cart"} |= "u0")[1m]))', len("".join(CART[::2])) / 60),
        ('sum(count_over_time({service_name="cart"}[1m] |= "u0"))', 2),
        ('sum(count_over_time({service_name="cart"}[2s] offset 57s))', 2),
        (f"sum(rate({VALUES}))", 100 / 60),
        (f"avg_over_time({VALUES}) by ()", 25),
        (f"min(min_over_time({VALUES}))", 10),
        (f"max(max_over_time({VALUES}))", 40),
        (f"first_over_time({VALUES}) by ()", 10),
        (f"last_over_time({VALUES}) by ()", 30),
        (f"stdvar_over_time({VALUES}) by ()", 125),
        (f"stddev_over_time({VALUES}) by ()", 125**0.5),
        (f"quantile_over_time(0.9, {VALUES}) by ()", 37),
        (f"rate_counter({OF_CART} | unwrap n [4s] offset 56s) by ()", 17.5),
        (f"sum(sum_over_time({OF_CART} | unwrap duration(took) [1m]))", 0.1),
        (f"sum(sum_over_time({OF_CART} | unwrap bytes(size) [1m]))", 100_000),
        (f'sum(sum_over_time({OF_CART} | label_format x="{{{{ mul .n 2 }}}}" | unwrap x [1m]))', 200),
        ('sum(sum_over_time({job="shop"} | json | logfmt | drop __error__ | unwrap n | __error__="" [1m]))', 105),
        (f"count(count_over_time({OF_CART} [1m]))", 4),
        (f"avg(sum BY (user) (sum_over_time({VALUES})))", 50),
        ('100 * sum(rate({job="shop"} |= "u1" [1m])) / sum(rate({job="shop"}[1m]))', 200 / 7),
        ('sum(rate({job="none"}[1m])) or vector(0)', 0),
        ('sum(count_over_time({job="shop"}[1m])) # all\n > bool 7', 0),
    ],
)
def test_single_values(loki, query, expected):
    assert loki.vector(query) == {"": pytest.approx(expected)}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ('count_over_time({job="shop"} != "u1" [1m]) > 2', {"job=shop,pod=p2,service_name=stock": 3}),
        ('count_over_time({job="shop"} | drop pod, service_name [1m])', {"job=shop": 7}),
        (f"count_over_time({OF_CART} | keep user [1m])", {"user=u0": 2, "user=u1": 2}),
        (
            f'max_over_time({OF_CART} | user="u0" | unwrap n [1m]) without (took, size, pod, job)',
            {"service_name=cart,user=u0": 20},
        ),
        ('sum without (pod, service_name) (count_over_time({job="shop"}[1m]))', {"job=shop": 7}),
        ('max by (user) (count_over_time({service_name="stock"} |= "msg" [1m]))', {"user=u0": 1, "user=u2": 1}),
        (f"quantile_over_time(0.5, {VALUES}) by (user)", {"user=u0": 15, "user=u1": 35}),
        ('topk(1, sum by (pod) (count_over_time({job="shop"}[1m])))', {"pod=p1": 4}),
        (
            'sum by (__error__) (count_over_time({pod="p2"} | json | n > 1 or n="" [1m]))',
            {"": 1, "__error__=LabelFilterErr": 1, "__error__=JSONParserErr": 1},
        ),
        ('absent_over_time({job="shop", pod=~"p.*"} |= "none" [1m])', {"job=shop": 1}),
        ('absent_over_time({job="shop"}[1m])', {}),
        ('sum by (x) (label_replace(count_over_time({pod="p1"}[1m]), "x", "$1", "pod", "p(.)"))', {"x=1": 4}),
        (
            'sum by (pod, job) (rate({pod="p1"}[1m])) / on (job) group_left sum by (job) (rate({}[1m])) > 0.5',
            {"job=shop,pod=p1": pytest.approx(4 / 7)},
        ),
    ],
)
def test_series(loki, query, expected):
    assert loki.vector(query) == expected


@pytest.mark.slow
def test_sort_orders_a_vector_and_a_number_is_a_scalar(loki):
    assert list(loki.vector("sort(sum by (pod) (rate({}[1m])))")) == ["pod=p2", "pod=p1"]
    assert loki.result("1 + 1", "query", time=START) == [START / SECOND, "2"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("function", "reference"),
    [
        ("sum_over_time(", sum),
        ("avg_over_time(", statistics.mean),
        ("max_over_time(", max),
        ("first_over_time(", lambda values: values[0]),
        ("stdvar_over_time(", statistics.pvariance),
        ("quantile_over_time(0.5, ", statistics.median),
    ],
)
def test_windows_of_any_length_include_their_end(loki, function, reference):
    for window, step in ((2500, 700), (300, 1100), (2000, 1000)):
        windows = {
            end / 1000: [value for n, value in enumerate([10, 40, 20, 30]) if end - window < n * 1000 <= end]
            for end in range(0, 7001, step)
        }
        (values,) = loki.matrix(f"{function}{OF_CART} | unwrap n [{window}ms]) by ()", f"{step}ms", 7).values()
        expected = {end: reference(samples) for end, samples in windows.items() if samples}
        assert {round(at, 3): value for at, value in values.items()} == pytest.approx(expected)


@pytest.mark.slow
def test_label_that_is_no_number_is_an_error_and_line_that_is_no_json_a_warning(loki):
    for stages in ("json | unwrap n", "json | n > 1", "json | logfmt | user > 1", "json | n > 1 | keep __error__"):
        response = loki.get(query=f"sum(rate({{}} | {stages} [1m]))")
        assert (response.status_code, 'add | __error__=""' in response.text) == (400, True)
    answer = loki.get("query", query='sum(count_over_time({pod="p2"} | json [1m]))', time=START + 9 * SECOND).json()
    assert answer["data"]["result"][0]["value"][1] == "3"
    assert answer["warnings"][0].startswith("LogQL warning: JSONParserErr")


@pytest.mark.slow
@pytest.mark.parametrize("limit", ["_MAX_SERIES", "_MAX_BUCKETS"])
def test_large_result_is_an_error_instead_of_a_part(loki, monkeypatch, limit):
    monkeypatch.setattr(ranges, limit, 3)
    response = loki.get(query=f"count(count_over_time({OF_CART} [1m]))")
    assert (response.status_code, "name fewer labels" in response.text) == (422, True)
