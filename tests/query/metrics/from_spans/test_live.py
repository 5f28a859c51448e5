import pytest

from tests.query.metrics.from_spans.asking import API, MINUTE, START, query_numbers
from tests.query.service_map.instances import Instance, Traffic
from tests.support.clock import current_time
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

WEB, CART = Instance("web"), Instance("cart")
TOTAL = "traces_service_graph_request_total"


def test_calls_after_the_rollup_are_counted(service, tenant):
    traffic = Traffic()
    for minute in range(4):
        traffic.calls(WEB, CART, START + minute * MINUTE, minute + 1, failed=1)
    service.feed(traffic.exports(), tenant=tenant)

    for first, last in ((0, 4), (1, 3), (3, 4)):
        increases = query_numbers(service, tenant, f"increase({TOTAL}[{last - first}m])", last)
        assert list(increases.values()) == [sum(range(first + 1, last + 1))]


def test_calls_of_the_current_minute_are_counted(service, tenant):
    traffic = Traffic()
    now = current_time()
    traffic.calls(WEB, CART, now, 6)
    traffic.calls(WEB, CART, now - now % MINUTE - MINUTE, 3)
    service.feed(traffic.exports(), tenant=tenant)

    instant = {"time": current_time() / SECOND}
    queries = (f'sum(increase({TOTAL}{{server="cart"}}[3m]))', f'sum({TOTAL}{{server="cart"}})')
    values = [
        float(service.get(f"{API}/query", {"query": query, **instant}, tenant=tenant)["data"]["result"][0]["value"][1])
        for query in queries
    ]

    assert values[0] == pytest.approx(9)
