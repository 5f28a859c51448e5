"""A server reads the data and the log of an earlier version completely."""

import signal

import pytest

from tests.support.command import SEGMENT_AGE, running_server
from tests.support.polling import eventually
from tests.support.spans import request
from tests.system.api import get_spans, query_promql, wait_for_spans
from tests.system.upgrade_data import CALLS, METRIC_TOTALS, calls_on_map, create_calls, create_metrics

pytestmark = pytest.mark.slow


def test_data_and_log_of_earlier_version_are_readable(tmp_path, earlier_source):
    data = tmp_path / "data"
    database_calls, log_calls = create_calls(), create_calls()
    with running_server("up", data, SEGMENT_AGE, cold=True, PYTHONPATH=earlier_source) as server:
        server.export(request(database_calls))
        server.export(create_metrics(3))
        wait_for_spans(server, 2 * CALLS)
        eventually(lambda: query_promql(server, "orders_total"))
        assert server.stop() == 0
    long_segments = ("--segment-age=1m", "--metrics-segment-age=1m")
    with running_server("up", data, *long_segments, cold=True, PYTHONPATH=earlier_source) as server:
        server.export(request(log_calls))
        server.export(create_metrics(4))
        server.stop(signal.SIGKILL)
    assert all(list((data / "log" / name).glob("*.frames")) for name in ("traces", "metrics"))

    with running_server("up", data, SEGMENT_AGE) as server:
        assert "migrating the database schema from version 5" in server.log, (
            "the data was not written by the earlier version"
        )
        wait_for_spans(server, 4 * CALLS)
        for calls in (database_calls, log_calls):
            for client_span, server_span in zip(*calls.values(), strict=True):
                spans = dict(get_spans(server, client_span.trace_id.hex()))
                assert spans == {"shop": client_span, "stock": server_span}
        assert calls_on_map(server) == [("shop", "stock", 2 * CALLS)]
        for expression in METRIC_TOTALS:
            assert [value for _, value in query_promql(server, expression)] == [7], expression
