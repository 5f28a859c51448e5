"""The whole product, as a ClickHouse user whose profile changes the meaning of SQL and limits the resources."""

import time

import pytest

from tests.cluster.services import running_query_service
from tests.engines.answers import QUIET, calls_by_edge, count_rolled_up, send
from tests.engines.routes import find_failing_routes
from tests.engines.traffic import EDGES, HOUR, MINUTE, order_logs, orders, overloaded_host, shop_metrics
from tests.support.command import FREE_PORTS, run_command, running_server
from tests.support.polling import eventually
from tests.support.profile_server import ProfileServer, elements, fixed
from tests.system.api import query_promql

pytestmark = pytest.mark.slow

ENABLED = (
    *("join_use_nulls", "prefer_column_name_to_alias", "aggregate_functions_null_for_empty", "cast_keep_nullable"),
    *("empty_result_for_aggregation_by_empty_set", "group_by_use_nulls", "transform_null_in", "final", "extremes"),
    *("force_primary_key", "use_query_cache", "data_type_default_nullable", "output_format_json_quote_64bit_floats"),
)
MAXIMA = {"max_execution_time": 60, "max_memory_usage": 300_000_000, "max_threads": 1}
PROFILE = elements(
    compatibility="24.3",
    **dict.fromkeys(ENABLED, 1),
    limit=1,
    wait_for_async_insert=0,
    date_time_output_format="iso",
    constraints=elements(**{name: elements(max=maximum) for name, maximum in MAXIMA.items()}),
)


@pytest.fixture(scope="module")
def clickhouse(tmp_path_factory):
    profiles = {"shared": PROFILE, "reader": PROFILE + elements(readonly=2), "queued": fixed(async_insert=1)}
    with ProfileServer(tmp_path_factory.mktemp("clickhouse"), **profiles) as server:
        yield server


def test_data_is_stored_rolled_up_and_found(clickhouse, tmp_path):
    now = time.time_ns()
    starts = (now - 3 * MINUTE, now - 4 * MINUTE, now - 5 * MINUTE, now - 2 * HOUR)
    spans, metrics = orders(*starts), shop_metrics(now - 150 * MINUTE, now + 10 * MINUTE, now - 3 * HOUR)
    trace_id = spans.resource_spans[0].scope_spans[0].spans[0].trace_id.hex()

    with running_server("up", tmp_path / "data", *clickhouse.flags("shared"), *QUIET) as server:
        send(server, spans, order_logs(spans), metrics, overloaded_host())
        eventually(lambda: calls_by_edge(server) == dict.fromkeys(EDGES, len(starts)))
        with clickhouse.open() as store:
            eventually(lambda: count_rolled_up(store, "service_edges_1m"))

        assert [value for _, value in query_promql(server, "sum by (job) (rate(sales_total[5m]))")] == [2]
        assert find_failing_routes(server, trace_id, time.time_ns()) == []
        assert [warning for warning in server.warnings if "setting" in warning.lower()] == []


def test_read_only_user_runs_a_query_service(clickhouse, tmp_path):
    with running_query_service(tmp_path, *clickhouse.flags("reader")) as server:
        assert server.get_json("/api/v1/errors", tenant="empty")["groups"] == []


def test_collector_does_not_start_if_its_inserts_would_be_queued(clickhouse, tmp_path):
    result = run_command("collector", f"--data-dir={tmp_path}", *FREE_PORTS, *clickhouse.flags("queued"))

    assert result.returncode != 0
    assert "forbids async_insert = 0" in result.stderr
    assert "Traceback" not in result.stderr
