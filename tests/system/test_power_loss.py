"""Acknowledged spans survive a power failure, and are stored once."""

import signal
import subprocess
import time

import pytest
from spanhouse_collector.exporter.deduplication_window import DeduplicationWindow
from spanhouse_collector.write_ahead_log import Segment
from spanhouse_runtime.durable_files import write_durably

from tests.storage.repeated_inserts import count_spans, insert_same_segment
from tests.support.command import SEGMENT_AGE, running_server
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.power_loss import mounted_disk
from tests.support.spans import SERVER, request, span
from tests.system.api import is_log_empty, wait_for_spans

pytestmark = [pytest.mark.power_loss, pytest.mark.slow]

SPANS = 100


def export_spans(server):
    server.export(request({"web": [span(kind=SERVER) for _ in range(SPANS)]}))


def find_merged_parts(server):
    """Return the merged parts of the table of spans, each with its number of other parts in the same range."""
    names = [path.name for path in (server.data_dir / "engine/data/default").glob("spans*/[0-9]*_*_*_*")]
    ranges = [tuple(map(int, name.split("_")[1:])) for name in names]  # first block, last block and level
    return {
        (low, high): sum(low <= first <= last <= high for first, last, _ in ranges) - 1
        for low, high, level in ranges
        if level
    }


def test_merged_spans_survive_power_failure(tmp_path):
    with mounted_disk(tmp_path) as disk:
        with running_server("up", disk.path / "data", SEGMENT_AGE, cold=True) as server:
            requests = 0
            while not find_merged_parts(server):
                export_spans(server)
                requests += 1
                eventually(lambda: is_log_empty(server))  # each request becomes a part
            eventually(lambda: 0 in find_merged_parts(server).values())  # the engine has deleted the source parts
            export_spans(server)  # syncs the deletion
            wait_for_spans(server, (requests + 1) * SPANS)
            server.process.send_signal(signal.SIGSTOP)
            copy = disk.cut_power()
        with running_server("up", copy / "data", SEGMENT_AGE) as server:
            wait_for_spans(server, (requests + 1) * SPANS)
            (service,) = server.get_json("/api/v1/services")["services"]
            assert service["requests"] == (requests + 1) * SPANS


def test_stored_segment_stays_deleted_after_power_failure(tmp_path):
    with mounted_disk(tmp_path) as disk:
        log = disk.path / "log"
        log.mkdir()
        window = DeduplicationWindow(disk.path / "state")
        window.open()
        path = log / "00000000000000000001-aaaaaaaa.frames"
        write_durably(path, [b"frames"])
        window.remove_stored(Segment(path, size=6, items=1))
        copy = disk.cut_power()
        window.close()
        assert list((copy / "log").iterdir()) == []


def test_spans_in_log_survive_power_failure(tmp_path):
    with mounted_disk(tmp_path) as disk:
        with running_server("up", disk.path / "data", "--segment-age=1m", cold=True) as server:
            for _ in range(3):
                export_spans(server)
            server.process.send_signal(signal.SIGSTOP)
            copy = disk.cut_power()
        with running_server("up", copy / "data", SEGMENT_AGE) as server:
            wait_for_spans(server, 3 * SPANS)


def test_retry_of_stored_log_records_is_recognized_after_power_failure(tmp_path):
    logs = logs_request({"web": [record("paid", at=time.time_ns() | 1)]})
    with mounted_disk(tmp_path) as disk:
        with running_server("up", disk.path / "data", SEGMENT_AGE, cold=True) as server:
            subprocess.run(["sync", "-f", disk.path], check=True)
            server.export(logs)
            eventually(lambda: server.get_json("/api/v1/logs")["logs"] and is_log_empty(server))
            server.process.send_signal(signal.SIGSTOP)
            copy = disk.cut_power()
        with running_server("up", copy / "data", SEGMENT_AGE) as server:
            server.export(logs)
            assert len(server.get_json("/api/v1/logs")["logs"]) == 1


def test_engine_deduplicates_segment_after_power_failure(tmp_path, embedded_stores):
    with mounted_disk(tmp_path) as disk:
        with embedded_stores.open(disk.path / "engine") as store:
            subprocess.run(["sync", "-f", disk.path], check=True)  # the schema, which is a copy
            insert_same_segment(store, tmp_path)
            expected = count_spans(store)
            copy = disk.cut_power()
        with embedded_stores.reopen(copy / "engine") as store:
            insert_same_segment(store, tmp_path)
            assert count_spans(store) == expected
