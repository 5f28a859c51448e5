"""A server that runs now and then, with pauses that are longer than the retention of spans, points and minutes."""

import sys
import time

import pytest
from spanhouse_storage import METRICS
from spanhouse_storage.engine.expiry_hold import ExpiryHold

from tests.support.command import running_server
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.polling import eventually
from tests.support.schema import copy_schema
from tests.support.shifted_clock import ShiftedClock
from tests.support.spans import CLIENT, SECOND, SERVER, frame, request, span

pytestmark = [
    pytest.mark.slow,
    pytest.mark.not_on_cluster,
    pytest.mark.skipif(sys.platform != "linux", reason="needs LD_PRELOAD"),
]

HOUR, DAY = 3600, 86_400
PAUSE = 35 * DAY
QUIET = ("--no-alerting", "--no-self-metrics", "--no-self-tracing")
ROWS = """
SELECT (SELECT count() FROM all_spans) AS spans, (SELECT count() FROM metric_numbers) AS points,
    (SELECT count() FROM metric_numbers_1h FINAL) AS metric_hours,
    (SELECT count() FROM metric_numbers_1d FINAL) AS metric_days,
    (SELECT groupUniqArray(server::String) FROM service_edges_1h WHERE client = 'web') AS hourly_calls,
    (SELECT groupUniqArray(server::String) FROM service_edges_1d WHERE client = 'web') AS daily_calls
"""


def store_last_minute(store, directory, stop):
    """Store a call and a point, which no rollup has seen before the server stopped at a time in unix seconds."""
    at = (stop - 20) * SECOND
    call = span(kind=CLIENT, start=at)
    traces = request({"web": [call], "stock": [span(parent=call, kind=SERVER, start=at)]})
    (directory / "spans").write_bytes(frame(traces.SerializeToString(), received_at=at + SECOND))
    store.insert_segment(directory / "spans", "spans")
    points = metrics_request({"web": [gauge("queue", number(3, at=at))]})
    (directory / "points").write_bytes(metrics_segment([points], received_at=at + SECOND))
    store.insert_segment(directory / "points", "points", METRICS)


def test_data_from_before_a_usual_pause_is_rolled_up_and_then_expires(tmp_path, embedded_stores):
    clock, data = ShiftedClock(tmp_path), tmp_path / "data"
    stop = (int(time.time()) - PAUSE) // DAY * DAY + 17 * HOUR + 55 * 60
    copy_schema(data / "engine", retention=True)
    with embedded_stores.reopen(data / "engine") as store:
        store.command("SYSTEM STOP MERGES")
        store_last_minute(store, tmp_path, stop)
    (data / "engine/clock").unlink()
    for seconds in (stop - PAUSE, stop):
        earlier_run = ExpiryHold(data / "engine", lambda seconds=seconds: seconds)
        earlier_run.is_active()
        earlier_run.save()

    with running_server("up", data, *QUIET, cold=True, **clock.environment) as server:
        assert "old data expires in a minute" in server.log
        clock.shift(60)
        eventually(lambda: server.get_json("/api/v1/status")["store"]["spans"] == 0 and "again" in server.log)
        assert server.stop() == 0

    with embedded_stores.reopen(data / "engine") as store:
        (rows,) = store.rows(ROWS)
    assert rows == {
        **{"spans": 0, "points": 0, "metric_hours": 1, "metric_days": 1},
        **{"hourly_calls": ["stock"], "daily_calls": ["stock"]},
    }
