import asyncio

import pytest
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.series import Steps
from spanhouse_storage import METRICS

from tests.alerting.clock import NOON
from tests.support.metrics import gauge, metrics_request, metrics_segment, number

HOUR = 3_600_000
START = NOON

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


async def test_recorded_series_keep_their_names_and_labels(store, tenant):
    names = ["job:errors:rate5m", "_odd__name_", "odd_name", "orders_total"]
    labels = {"job": "shop/api", "instance": "a:1", "_shard": "1", "http.route": "/", "le": "0.5"}
    samples = [({"__name__": name, **labels}, START + 1000, value) for value, name in enumerate(names)]
    await store_series(store, tenant, [*samples, *((series, START + 2000, None) for series, _, _ in samples)])
    await store_series(store, tenant, samples)
    queries, steps = TenantQueries(store, tenant), Steps(START + 1000, START + 2000, 1000)

    everything = await evaluate_expression(queries, '{__name__=~".+"}', steps, START + HOUR)
    count = await evaluate_expression(queries, 'count_over_time(_odd__name_{job="shop/api"}[1m])', steps, START + HOUR)

    values = dict(zip(map(frozenset, map(dict.items, everything.labels)), everything.values[:, 0], strict=True))
    assert values == {frozenset(series.items()): value for series, _, value in samples}
    assert not everything.present[:, 1].any()
    assert (count.labels, count.values.tolist()) == ([labels], [[1, 1]])
    # Rollups and the cache of past hours find new points by this table.
    arrivals = store.rows(f"SELECT toUnixTimestamp(until) AS until FROM metric_arrivals WHERE tenant = '{tenant}'")
    assert {row["until"] for row in arrivals} == {(START + HOUR) // 1000}


async def test_series_are_recorded_while_the_collector_inserts(store, tenant, tmp_path):
    segment = tmp_path / "segment"
    segment.write_bytes(metrics_segment([metrics_request({"api": [gauge("received", number(1))]})], tenant=tenant))

    await asyncio.gather(
        asyncio.to_thread(store.insert_segment, segment, tmp_path.name, METRICS),
        *(store_series(store, tenant, [({"__name__": name}, START, 1.0)]) for name in "ab"),
    )

    rows = store.rows(f"SELECT metric FROM metric_numbers WHERE tenant = '{tenant}'")
    assert sorted(row["metric"] for row in rows) == ["a", "b", "received"]


async def test_series_are_recorded_on_a_server(server_store, tenant):
    await store_series(server_store, tenant, [({"__name__": "shop:load"}, START, 2.5)])

    result = await evaluate_expression(TenantQueries(server_store, tenant), "shop:load", Steps.at(START), START)

    assert (result.labels, result.values.tolist()) == ([{"__name__": "shop:load"}], [[2.5]])
