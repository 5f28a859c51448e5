"""A collector of the last release that nobody has stopped before the migration of its server."""

import signal
import time

import pytest

from tests.support.command import run_command, running_server
from tests.support.earlier_version import SEVENTH_COMMIT, extract_earlier_source, provide_earlier_native
from tests.support.polling import eventually
from tests.support.profile_server import ProfileServer
from tests.support.spans import SERVER, request, span
from tests.system.api import is_log_empty

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

QUIET = ("--no-self-metrics", "--no-self-tracing")
COUNTS = """
SELECT [count(), uniqExact(span_id), (SELECT sum(spans) FROM red_1m), (SELECT sum(spans) FROM red_1d)] AS counts
FROM all_spans
"""


def send_spans(server):
    server.export(request({"cart": [span(kind=SERVER, start=time.time_ns()) for _ in range(3)]}))


@pytest.mark.parametrize("has_module", [True, False], ids=["blocks", "views"])
def test_each_acknowledged_span_is_stored_once(tmp_path, pytestconfig, has_module):
    source, data = extract_earlier_source(tmp_path / "source", SEVENTH_COMMIT), tmp_path / "data"
    if has_module:
        provide_earlier_native(tmp_path / "source", SEVENTH_COMMIT, pytestconfig.cache.mkdir("native-42"))
    with ProfileServer(tmp_path / "server", has_schema=False) as database, database.open() as store:
        flags = (*database.flags(), *QUIET)
        migrate = ("migrate", *database.flags(), f"--data-dir={tmp_path / 'other'}")
        with running_server("collector", data, *flags, cold=True, PYTHONPATH=source) as collector:
            send_spans(collector)
            eventually(lambda: store.rows(COUNTS) == [{"counts": [3] * 4}] and store.rows("SELECT 1 FROM leases"))
            refusal = run_command(*migrate)
            assert refusal.returncode == 1
            assert "a process of an earlier version still uses the database" in refusal.stderr

            send_spans(collector)
            collector.process.send_signal(signal.SIGSTOP)  # like a machine that is cut off
            assert run_command(*migrate).returncode == 0
            collector.process.send_signal(signal.SIGCONT)
            send_spans(collector)
            eventually(lambda: "segment" in "".join(collector.warnings))
            assert store.rows("SELECT count() <= 6 AS is_shut_out FROM spans_v2") == [{"is_shut_out": 1}]
            collector.stop(signal.SIGKILL)

        with running_server("up", data, *flags, "--no-local-agent") as server:
            eventually(lambda: is_log_empty(server))
            assert server.get_json("/api/v1/status")["ingest"]["quarantined"] == 0
        assert store.rows(COUNTS) == [{"counts": [9] * 4}]
