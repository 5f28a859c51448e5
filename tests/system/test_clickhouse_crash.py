"""A single ClickHouse server is killed after it has recorded the token of a part, and before the part has its name."""

import subprocess
import time
from contextlib import ExitStack

import pytest
from spanhouse_runtime.units import SECOND_NS

from tests.engines.answers import QUIET
from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.profile_server import ProfileServer
from tests.support.programs import require_program, skip_or_fail
from tests.support.spans import SERVER, request, span
from tests.system.api import is_log_empty

pytestmark = pytest.mark.slow

SPANS = 100
RENAMES = "rename,renameat,renameat2"
TOTALS = """
SELECT (SELECT count() FROM all_spans) AS spans, (SELECT sum(spans) FROM trace_index) AS indexed,
    (SELECT sum(spans) FROM red_1m) AS by_minute, (SELECT sum(spans) FROM red_1h) AS by_hour,
    (SELECT sum(spans) FROM red_1d) AS by_day
"""


def kill_at_first_part(clickhouse, directory, partition):
    """Start strace, which kills the server when it renames the first part of a table."""
    paths = [f"-P{directory}tmp_insert_{partition}_{n}_{n}_0{end}" for n in range(20) for end in ("", "/")]
    options = ["-f", "-o/dev/null", f"--trace={RENAMES}", f"--inject={RENAMES}:error=EIO:signal=KILL"]
    command = [require_program("strace"), *options, *paths, f"-p{clickhouse.process.pid}"]
    tracer = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
    if "attached" not in (message := tracer.stderr.readline()):
        tracer.communicate()
        skip_or_fail(f"no permission to trace a process: {message.strip()}")
    return tracer


def send_during_crash(directory, table, partition_format):
    """Return the totals of the tables and the quarantined files, after the collector has emptied its log."""
    clickhouse, start = ProfileServer(directory / "clickhouse"), time.time_ns() - SECOND_NS
    partition = time.strftime(partition_format, time.gmtime(start // SECOND_NS))
    with ExitStack() as stack:
        with clickhouse:
            store = stack.enter_context(clickhouse.open())
            server = stack.enter_context(running_server("up", directory / "data", *clickhouse.flags(), *QUIET))
            (row,) = store.rows(f"SELECT data_paths[1] AS path FROM system.tables WHERE name = '{table}'")
            with kill_at_first_part(clickhouse, row["path"], partition):
                try:
                    server.export(request({"shop": [span(kind=SERVER, start=start) for _ in range(SPANS)]}))
                    clickhouse.process.wait()
                finally:
                    clickhouse.process.kill()  # ends strace too
        with clickhouse:
            eventually(lambda: is_log_empty(server))
            return store.rows(TOTALS)[0], list(server.data_dir.glob("quarantine/**/*.frame"))


@pytest.mark.parametrize(
    ("table", "partition_format"), [("spans_v2", "%Y%m%d"), ("red_1m", "%Y%m"), ("red_1h", "%Y%m")]
)
def test_segment_is_stored_once(tmp_path, table, partition_format):

    totals, quarantined = send_during_crash(tmp_path, table, partition_format)

    assert (totals, quarantined) == (dict.fromkeys(totals, SPANS), [])
