import random

import pytest
from spanhouse_query import QueryConfig
from spanhouse_storage import Retention

from tests.query.edge_rollup import roll_up
from tests.query.metrics.from_spans.asking import API, MINUTE
from tests.query.service import fresh_tenant, running_service
from tests.query.service_map.instances import Instance, Traffic
from tests.support.clock import NOW
from tests.support.effort import IS_RELEASE
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

HOUR, DAY = 60 * MINUTE, 24 * 60 * MINUTE
HOUR_AGO = NOW // HOUR * HOUR - HOUR
"""A whole hour."""
RETENTION = Retention(spans=6 * 86_400, minutes=6 * 86_400)
TOTAL, LATENCY = "traces_service_graph_request_total", "traces_spanmetrics_latency_count"
MOMENTS = sorted(random.Random(1).sample(range(4 * 1440), 300 if IS_RELEASE else 30))
"""Minutes before HOUR_AGO in which web calls cart once."""


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    folder = tmp_path_factory.mktemp("tiers")
    with (
        open_shared_store() as store,
        running_service(store, folder, settings=QueryConfig(retention=RETENTION)) as service,
    ):
        yield service


@pytest.fixture(scope="module")
def tenant(service):
    tenant = fresh_tenant()
    traffic = Traffic()
    for moment in MOMENTS:
        traffic.calls(Instance("web"), Instance("cart"), HOUR_AGO - moment * MINUTE - 30 * SECOND)
    service.feed(traffic.exports(), tenant=tenant)
    roll_up(service)
    return tenant


def count_calls(start, end):
    return sum(start <= HOUR_AGO - moment * MINUTE - 30 * SECOND < end for moment in MOMENTS)


def query_increases(service, tenant, name, window, *, end, step, count):
    """Return the increase over windows of so many minutes at each step, 0 without calls."""
    instants = [(end - query_number * step * MINUTE) // SECOND for query_number in reversed(range(count))]
    labels = 'server="cart"' if name == TOTAL else 'service="cart"'
    query = f"sum(increase({name}{{{labels}}}[{window}m]))"
    parameters = {"query": query, "start": instants[0], "end": instants[-1], "step": step * 60}
    (series,) = service.get(f"{API}/query_range", parameters, tenant=tenant)["data"]["result"]
    values = {query_instant: float(value) for query_instant, value in series["values"]}
    return [values.get(query_instant, 0) for query_instant in instants]


@pytest.mark.parametrize("name", [TOTAL, LATENCY])
@pytest.mark.parametrize(
    ("window", "step", "shift"),
    [(60, 60, 0), (1440, 60, 0), (1440, 1440, 0), (180, 60, 0), (180, 90, 0), (1441, 77, 13), (5000, 5, 7)],
)
def test_increase_over_hours_and_days_is_exact(service, tenant, name, window, step, shift):
    end, count = HOUR_AGO - shift * MINUTE, 12

    values = query_increases(service, tenant, name, window, end=end, step=step, count=count)

    ends = [end - query_number * step * MINUTE for query_number in reversed(range(count))]
    assert values == [count_calls(end - window * MINUTE, end) for end in ends]


def test_counters_start_each_day(service, tenant):
    parameters = {"query": f'{TOTAL}{{server="cart"}}[2d]', "time": HOUR_AGO // SECOND}
    (series,) = service.get(f"{API}/query", parameters, tenant=tenant)["data"]["result"]

    for query_instant, value in series["values"]:
        end = query_instant * SECOND
        day = (end - MINUTE) // DAY * DAY
        assert float(value) == count_calls(day, end)
    assert len(series["values"]) == count_calls(HOUR_AGO - 2 * DAY, HOUR_AGO)


def test_calls_are_spread_over_hours_where_minutes_are_deleted(service):
    tenant = fresh_tenant()
    traffic = Traffic()
    then = HOUR_AGO - 9 * DAY
    traffic.calls(Instance("web"), Instance("cart"), then + 10 * MINUTE, 8)
    service.feed(traffic.exports(), tenant=tenant)
    roll_up(service)

    for window, end, count in ((60, 60, 8), (30, 30, 4), (15, 60, 2)):
        parameters = {
            "query": f'sum(increase({LATENCY}{{service="cart"}}[{window}m]))',
            "time": (then + end * MINUTE) // SECOND,
        }
        (series,) = service.get(f"{API}/query", parameters, tenant=tenant)["data"]["result"]
        assert float(series["value"][1]) == count
