"""A server whose clock jumps, together with that of its engine."""

import sys
import time

import pytest

from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.schema import copy_schema
from tests.support.shifted_clock import ShiftedClock
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="needs LD_PRELOAD")]

DAY = 86_400
HOLD, RELEASE = "no data expires for 24.0 hours", "old data expires again"


def test_data_survives_a_clock_that_is_far_ahead_while_running_and_at_the_start(tmp_path):
    clock, data, start = ShiftedClock(tmp_path), tmp_path / "data", time.time_ns() - 100 * SECOND
    copy_schema(data / "engine", retention=True)

    def run(*options):
        quiet = "--no-alerting", "--no-self-metrics", "--no-self-tracing"
        return running_server("up", data, *quiet, *options, cold=True, **clock.environment)

    def send(server, shift=0):
        """Store a trace, which also wakes the merges of its tables."""
        root = span(kind=SERVER, start=start + shift * SECOND)
        server.export(request({"web": [root]}))
        return f"/api/v1/traces/{root.trace_id.hex()}"

    def is_stored(server, path):
        return server.get(path)[0] == 200

    with run() as server:
        first = send(server)
        eventually(lambda: is_stored(server, first))
        clock.shift(45 * DAY)
        send(server, 45 * DAY)
        eventually(lambda: HOLD in server.log)
        clock.shift(0)
        eventually(lambda: RELEASE in server.log and "the clock was set back" in server.log)
        assert is_stored(server, first)
        assert server.stop() == 0

    clock.shift(45 * DAY)
    with run("--retention-spans=3d") as server:
        assert HOLD in server.log
        assert is_stored(server, first)
        assert "changed the retention" not in server.log
        clock.shift(0)
        eventually(lambda: RELEASE in server.log and "changed the retention" in server.log)
        assert is_stored(server, first)
