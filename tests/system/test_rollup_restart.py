"""A rollup that is killed repeatedly ends with the same edges as one that runs without interruption."""

import http.client
import json
import random
import signal
import subprocess
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from tests.query.service_map.reference_map import check_map
from tests.support.call_graphs import call_graph
from tests.support.command import LONG_SEGMENT_AGE, running_server
from tests.support.edge_rollup_rows import COARSE_TIERS, DAY_TIER
from tests.support.effort import IS_RELEASE, examples
from tests.support.fork_server import start_program
from tests.support.polling import eventually
from tests.support.reference_requests import find_nested_servers
from tests.support.schema import copy_schema
from tests.support.spans import CLIENT, PRODUCER, SECOND, group_by_service, request, segment
from tests.system.api import count_spans, wait_for_rollup

pytestmark = pytest.mark.slow

KILLS = examples(32)  # one to two seconds each
REMAINING_REQUESTS = (100, 80, 60, 40, 20) if IS_RELEASE else (80, 40)  # at each kill under load
HOUR, DAY = 3600, 86_400
AGES = (3 * HOUR, 50 * HOUR, 51 * HOUR)  # several hours of several days
ROOT = Path(__file__).resolve().parents[2]


class RollupProcess:
    """A process of tests.system.rollup_process."""

    def __init__(self, data):
        self._log = data.with_suffix(".log")
        with self._log.open("ab") as log:
            self._process = start_program(
                "tests.system.rollup_process",
                str(data),
                directory=ROOT,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
            )

    def write(self, *commands):
        self._process.stdin.write("".join(f"{command}\n" for command in commands).encode())

    def read_line(self):
        line = self._process.stdout.readline()
        assert line, f"the process ended: {self._log.read_text()}"
        return line.decode().strip()

    def insert(self, segments):
        for path in segments:
            self.write(f"insert {path}")
            assert self.read_line() == "inserted"

    def run_step(self):
        self.write("step")
        while self.read_line() != "end":
            pass

    def report(self, since):
        """Return the rows of the rollup by table, and end the process."""
        self.write(f"report {since}")
        report = json.loads(self._close().splitlines()[-1])
        assert self._process.wait() == 0, self._log.read_text()
        return report

    def kill(self):
        """Return the rest of the output."""
        if self._process.returncode is not None:
            return []
        self._process.kill()
        lines = self._close().split()
        self._process.wait()
        return lines

    def _close(self):
        self._process.stdin.close()
        with self._process.stdout as output:
            return output.read().decode()


@contextmanager
def process_factory(data):
    """Return a function that returns a new process. The next one already starts, because imports take a second."""
    copy_schema(data)
    processes = [RollupProcess(data)]

    def next_process():
        processes.append(RollupProcess(data))
        return processes[-2]

    try:
        yield next_process
    finally:
        for process in processes:
            process.kill()


def move(spans, offset):
    """Move spans in time. offset: nanoseconds."""
    for _, item in spans:
        item.start_time_unix_nano += offset
        item.end_time_unix_nano += offset
    return spans


def calls_of_several_days(rnd):
    return [pair for age in AGES for _ in range(4) for pair in move(call_graph(rnd, minutes=2, skew=1), -age * SECOND)]


def calls_around_midnight(rnd, midnight):
    """Create calls in a few minutes of two hours and two days. midnight: Unix seconds."""
    spans = [pair for _ in range(8) for pair in call_graph(rnd, minutes=10, skew=2)]
    return move(spans, (midnight + 6 * 60) * SECOND - time.time_ns())


def create_requests(rnd, spans, count):
    """Distribute spans over requests at random, after a first one with the parents that are not callers.

    The rollup does not look for these parents in data of earlier days. Nested SERVER spans stay with their requests.
    """
    parent_ids = {item.parent_span_id for _, item in spans}
    nested_ids = {chain[0].span_id for chain in find_nested_servers(spans)}
    parents, others = [], []
    for pair in spans:
        is_parent = pair[1].kind not in (CLIENT, PRODUCER) and pair[1].span_id in parent_ids
        (parents if is_parent or pair[1].span_id in nested_ids else others).append(pair)
    rnd.shuffle(others)
    batches = [parents, *(others[start::count] for start in range(count))]
    return [request(group_by_service(batch)) for batch in batches if batch]


def write_segments(directory, requests):
    """Write a log segment for each request, and return their paths."""
    paths = [directory / f"{number:03}.frames" for number in range(len(requests))]
    for path, item in zip(paths, requests, strict=True):
        path.write_bytes(segment([item.SerializeToString()]))
    return paths


def run_without_kills(data, segments, since):
    """Return the report of a rollup in two steps."""
    rest = data.with_suffix(".frames")
    rest.write_bytes(b"".join(path.read_bytes() for path in segments[1:]))
    with process_factory(data) as next_process:
        process = next_process()
        for path in (segments[0], rest):
            process.insert([path])
            process.run_step()
        return process.report(since)


def kill_during_step(rnd, process):
    """Kill a process during or after one of the statements of its steps, and return its output."""
    process.write(*["step"] * 20)
    lines = [process.read_line()]
    writes = rnd.randint(1, 10)
    while lines.count("write") < writes:
        lines.append(process.read_line())
    time.sleep(rnd.uniform(0, 0.08))  # until the crash
    return lines + process.kill()


@pytest.mark.timeout(600 + 12 * KILLS)
def test_killed_rollup_produces_same_edges(tmp_path):
    rnd = random.Random(4)
    midnight = (int(time.time()) // DAY - 2) * DAY
    since = midnight - DAY
    segments = write_segments(tmp_path, create_requests(rnd, calls_around_midnight(rnd, midnight), 30))
    expected = run_without_kills(tmp_path / "expected", segments, since)

    kills, has_completed_step = 0, True
    with process_factory(tmp_path / "killed") as next_process:
        while kills < KILLS:
            process = next_process()
            if has_completed_step and segments:
                process.insert([segments.pop(0)])
            lines = kill_during_step(rnd, process)
            kills += lines[-1] != "end"
            has_completed_step = "end" in lines
        process = next_process()
        process.insert(segments)
        process.run_step()
        report = process.report(since)

    assert report["minutes"] == report["expected minutes"] == expected["minutes"]
    for tier in COARSE_TIERS:
        assert report[tier.name] == report[f"expected {tier.name}"] == expected[tier.name]
    assert {row["at"] for row in report[DAY_TIER.name]} == {midnight - DAY, midnight}


def send_until_killed(server, requests):
    """Send requests in order, and remove the acknowledged ones from the list."""
    with suppress(OSError, http.client.HTTPException):
        while requests:
            server.export(requests[0])
            del requests[0]


def is_first_step_running(server):
    """Return whether the server has not rolled up the data that existed at its start."""
    status, metrics = server.get("/metrics")
    return status == 200 and b"spanhouse_edge_minutes_total 0.0\n" in metrics


def test_service_map_is_correct_after_kills_under_load(tmp_path):
    rnd = random.Random(6)
    spans = calls_of_several_days(rnd)
    now = time.time_ns()
    time_range = {"from_": now - 3 * DAY * SECOND, "to": now}
    first, *requests = create_requests(rnd, spans, 120)
    first_spans = sum(len(group.scope_spans[0].spans) for group in first.resource_spans)
    with running_server("up", tmp_path / "data", LONG_SEGMENT_AGE) as server:
        server.export(first)
        eventually(lambda: count_spans(server, **time_range) == first_spans)
        server.stop(signal.SIGKILL)

    interrupted_steps = 0
    for remaining in REMAINING_REQUESTS:
        with running_server("up", tmp_path / "data", LONG_SEGMENT_AGE) as server:
            batch = requests[:-remaining]
            sender = threading.Thread(target=send_until_killed, args=(server, batch))
            sender.start()
            time.sleep(rnd.uniform(0, 0.5))  # until the crash
            interrupted_steps += is_first_step_running(server)
            server.stop(signal.SIGKILL)
            sender.join()
            requests = batch + requests[-remaining:]
    assert interrupted_steps > 0

    with running_server("up", tmp_path / "data", LONG_SEGMENT_AGE) as server:
        send_until_killed(server, requests)
        eventually(lambda: count_spans(server, **time_range) == len(spans))
        wait_for_rollup(server)
        check_map(spans, server.get_json("/api/v1/service-map", **time_range))
