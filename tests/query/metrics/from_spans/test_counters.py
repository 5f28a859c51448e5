import pytest
from spanhouse_query.metrics.from_spans import counts

from tests.query.edge_rollup import roll_up
from tests.query.metrics.from_spans.asking import MINUTE, START, query_instant, query_number, query_numbers, query_range
from tests.query.service_map.instances import Instance, Traffic
from tests.support.spans import MILLISECOND, SECOND

pytestmark = pytest.mark.slow

WEB, CART, DATABASE = Instance("web"), Instance("cart"), "postgresql"
TOTAL, FAILED = "traces_service_graph_request_total", "traces_service_graph_request_failed_total"
WEB_CART = (("client", "web"), ("server", "cart"))
CALLS = [3, 1, 4, 1, 5, 9]
"""How often web calls cart in each minute from START on."""


@pytest.fixture(scope="module")
def tenant(service, shared_tenant):
    traffic = Traffic()
    for minute, calls in enumerate(CALLS):
        traffic.calls(WEB, CART, START + minute * MINUTE + 20 * SECOND, calls, failed=1, took=20 * MILLISECOND)
    traffic.requests(WEB, START + 2 * MINUTE, 2)
    traffic.queries(CART, DATABASE, START + 2 * MINUTE, 4, failed=2)
    traffic.messages(CART, "orders", Instance("mail"), START + 3 * MINUTE, 2)
    service.feed(traffic.exports(), tenant=shared_tenant)
    roll_up(service)
    return shared_tenant


def test_increase_over_whole_minutes_is_exact(service, tenant):
    for first in range(len(CALLS)):
        for last in range(first + 1, len(CALLS) + 1):
            increases = query_numbers(service, tenant, f"increase({TOTAL}[{last - first}m])", last)
            assert increases[WEB_CART] == sum(CALLS[first:last])
    assert query_number(service, tenant, f'rate({TOTAL}{{server="cart"}}[6m])', 6) == pytest.approx(sum(CALLS) / 360)
    assert query_number(service, tenant, f'increase({FAILED}{{server="cart"}}[6m])', 6) == len(CALLS)


def test_sides_of_a_ratio_share_a_read_only_if_their_rows_are_the_same(service, tenant, monkeypatch):
    reads, read = [], counts._read_calls
    monkeypatch.setattr(counts, "_read_calls", lambda *arguments: reads.append(1) or read(*arguments))

    def ratio(left, right):
        reads.clear()
        return query_number(service, tenant, f"sum(increase({left})) / sum(increase({right}))", 6), len(reads)

    assert ratio(f'{TOTAL}{{connection_type=""}}[6m]', f'{TOTAL}{{connection_type="database"}}[6m]') == (23 / 4, 1)
    assert ratio(f'{TOTAL}{{server="cart"}}[6m]', f'{TOTAL}{{server="mail"}}[6m]') == (23 / 2, 2)
    assert ratio(f'{TOTAL}{{server="cart"}}[6m]', f'{TOTAL}{{server="cart"}}[1m]') == (23 / 9, 2)
    assert ratio(f'{TOTAL}{{server="cart"}}[6m]', f'{FAILED}{{server="cart"}}[6m]') == (23 / 6, 2)


def test_calls_are_spread_evenly_over_their_minute(service, tenant):
    of_cart = f'increase({TOTAL}{{server="cart"}}'

    assert query_number(service, tenant, f"{of_cart}[30s])", 4.75) == pytest.approx(CALLS[4] / 2)
    assert query_number(service, tenant, f"{of_cart}[90s])", 5) == pytest.approx(CALLS[3] / 2 + CALLS[4])
    assert query_number(service, tenant, f"{of_cart}[1m])", 5.25) == pytest.approx(CALLS[4] * 0.75 + CALLS[5] * 0.25)


def test_counters_have_samples_for_minutes_with_calls_and_start_each_day(service, tenant):
    (series,) = query_instant(service, tenant, f'{TOTAL}{{server="cart"}}[6m]', 6)
    instants = [start for start, _ in series["values"]]
    growth = [float(value) for _, value in series["values"]]

    assert instants == [START // SECOND + 60 * minute for minute in range(1, 7)]
    day = {start // 86_400 for start in instants[:-1]}
    assert len(day) > 1 or growth == [sum(CALLS[: minute + 1]) for minute in range(6)]


def test_connection_types_are_those_of_tempo(service, tenant):
    increases = query_numbers(service, tenant, f"increase({TOTAL}[6m])", 6)

    def labels(client, kind, server):
        return (("client", client), ("connection_type", kind), ("server", server))

    assert increases == {
        WEB_CART: sum(CALLS),
        labels("user", "virtual_node", "web"): 2,
        labels("cart", "database", DATABASE): 4,
        labels("cart", "messaging_system", "orders"): 2,
        labels("orders", "messaging_system", "mail"): 2,
    }


@pytest.mark.parametrize(
    ("matchers", "clients"),
    [
        ('client="web"', {"web"}),
        ('client!="web"', {"user", "cart", "orders"}),
        ('connection_type=~"database|virtual.*"', {"cart", "user"}),
        ('connection_type=""', {"web"}),
        ('client=~".+", server!~"cart|mail"', {"user", "cart"}),
        ('nothing=""', {"web", "user", "cart", "orders"}),
        ('nothing="x"', set()),
    ],
)
def test_matchers_select_series(service, tenant, matchers, clients):
    result = query_instant(service, tenant, f"increase({TOTAL}{{{matchers}}}[6m])", 6)

    assert {series["metric"]["client"] for series in result} == clients


def test_series_ends_five_minutes_after_its_last_call(service, tenant):
    query = f'rate({TOTAL}{{server="{DATABASE}"}}[1m])'

    rates = {
        minutes: [float(series["value"][1]) for series in query_instant(service, tenant, query, minutes)]
        for minutes in (2, 3, 4, 7.9, 8.1)
    }

    assert rates == {2: [], 3: [4 / 60], 4: [0.0], 7.9: [0.0], 8.1: []}
    assert query_instant(service, tenant, f'{TOTAL}{{server="{DATABASE}"}}', 8) == []
    assert query_number(service, tenant, f'{TOTAL}{{server="{DATABASE}"}}', 7.9) == 4


def test_spans_are_counted_by_kind_and_status(service, tenant):
    calls = "traces_spanmetrics_calls_total"
    increases = query_numbers(
        service, tenant, f'sum by (span_kind, status_code) (increase({calls}{{service="cart"}}[6m]))', 6
    )

    def labels(kind, status):
        return (("span_kind", f"SPAN_KIND_{kind}"), ("status_code", f"STATUS_CODE_{status}"))

    assert increases == {
        labels("SERVER", "ERROR"): len(CALLS),
        labels("SERVER", "UNSET"): sum(CALLS) - len(CALLS),
        labels("CLIENT", "ERROR"): 2,
        labels("CLIENT", "UNSET"): 2,
        labels("PRODUCER", "UNSET"): 2,
    }
    errors = f'increase({calls}{{status_code="STATUS_CODE_ERROR", span_kind="SPAN_KIND_SERVER"}}[6m])'
    assert {dict(labels)["service"]: value for labels, value in query_numbers(service, tenant, errors, 6).items()} == {
        "cart": 6
    }


def test_counts_equal_those_of_the_native_api(service, tenant):
    time_range = {"from": START, "to": START + 6 * MINUTE}
    latency = service.get(
        "/api/v1/latency", {**time_range, "group_by": "service", "spans": "all", "step": "1m"}, tenant=tenant
    )
    for series in latency["series"]:
        name = series["group"]["service"]
        query = f'sum(increase(traces_spanmetrics_calls_total{{service="{name}"}}[1m]))'
        (increases,) = query_range(service, tenant, query, (1, 6), 60)
        steps = [point["requests"] for point in series["points"]]
        expected = [count for at, count in enumerate(steps) if any(steps[: at + 1])]
        assert [float(value) for _, value in increases["values"]] == expected
    by_ends = query_numbers(service, tenant, f"sum by (client, server) (increase({TOTAL}[6m]))", 6)
    edges = service.get("/api/v1/service-map", time_range, tenant=tenant)["edges"]
    assert {(dict(ends)["client"], dict(ends)["server"]): n for ends, n in by_ends.items()} == {
        (edge["client"], edge["server"]): edge["calls"] for edge in edges
    }


def test_other_functions_use_samples(service, tenant):
    of_cart = f'{TOTAL}{{server="cart"}}'

    assert query_number(service, tenant, f"count_over_time({of_cart}[6m])", 6) == 6
    assert query_number(service, tenant, f"resets({of_cart}[6m])", 6) <= 1
    assert query_number(service, tenant, f"irate({of_cart}[6m])", 6) == pytest.approx(CALLS[-1] / 60)
    assert query_number(service, tenant, f"present_over_time({of_cart}[1m])", 3) == 1
    assert query_number(service, tenant, f"sum(increase({of_cart}[3m] offset 3m))", 6) == sum(CALLS[:3])
    assert query_number(service, tenant, f"max_over_time(increase({of_cart}[1m])[6m:1m])", 6) == max(CALLS)


@pytest.mark.parametrize(
    "query",
    [
        'traces_service_graph_request_server_seconds_bucket{le="0.123"}',
        'sum by (le) (rate(traces_service_graph_request_server_seconds_bucket{le="0.123"}[5m]))',
        'sum(rate(traces_service_graph_request_server_seconds_bucket{le="0.123"}[5m]))',
        'traces_service_graph_request_server_seconds_count{client="nobody"}',
        'rate(traces_service_graph_request_server_seconds_sum{client="nobody"}[5m])',
        'rate(traces_spanmetrics_latency{service="nobody"}[5m])',
        'sum(rate(traces_spanmetrics_latency{service="nobody"}[5m]))',
        'traces_spanmetrics_latency{service="nobody"}',
        f"{TOTAL} offset 30d",
        f"rate({TOTAL}[5m] @ 0)",
        f"{TOTAL} @ 0",
        f"rate({TOTAL}[5m] @ 9e10)",
        'traces_spanmetrics_latency_bucket{le="0.123"}[5m]',
    ],
)
def test_queries_without_matches_return_no_series(service, tenant, query):
    assert query_instant(service, tenant, query, 6) == []


def test_sums_equal_the_added_series(service, tenant):
    bucket = "traces_service_graph_request_server_seconds_bucket"
    each = query_numbers(service, tenant, f"increase({bucket}[5m])", 5.5)

    for keys in (("le",), ("client", "le"), ("client",), ()):
        expected = {}
        for labels, value in each.items():
            group = tuple(pair for pair in labels if pair[0] in keys)
            expected[group] = expected.get(group, 0) + value
        by = f"by ({', '.join(keys)})"
        assert query_numbers(service, tenant, f"sum {by} (increase({bucket}[5m]))", 5.5) == pytest.approx(expected)
        counts = query_numbers(service, tenant, f"count {by} (increase({bucket}[5m]))", 5.5)
        assert sum(counts.values()) == len(each)
        groups = query_numbers(service, tenant, f"group {by} ({bucket})", 6)
        assert groups == dict.fromkeys(expected, 1.0)
    without_labels = f"sum without (server, connection_type) (increase({bucket}[5m]))"
    by_client = f"sum by (client, le) (increase({bucket}[5m]))"
    assert query_numbers(service, tenant, without_labels, 5.5) == pytest.approx(
        query_numbers(service, tenant, by_client, 5.5)
    )
