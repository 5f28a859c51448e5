"""On a ClickHouse server, no write-ahead log of another collector brings deleted data back."""

import signal
import time

import pytest
from spanhouse_collector.quarantine import Quarantine, QuarantineKind
from spanhouse_server.maintenance.deletion import waiting_data

from tests.support.command import invoke_command, running_server
from tests.support.polling import eventually
from tests.support.spans import request, span

pytestmark = [pytest.mark.slow, pytest.mark.not_on_cluster]

SLOW_EXPORT = "--segment-age=1m"


@pytest.fixture
def flags(migrated_clickhouse, tmp_path):
    return migrated_clickhouse.flags("default", tmp_path)


@pytest.fixture
def delete(flags, tmp_path):
    """Return a function that deletes a service, on a machine without the data directory of the collector."""
    selection = ("--service=cart", "--yes", f"--data-dir={tmp_path / 'elsewhere'}", *flags)
    return lambda *more: invoke_command("delete", *selection, *more, SPANHOUSE_METRICS_SEGMENT_AGE="1s")


def send_span(collector):
    collector.export(request({"cart": [span(start=time.time_ns())]}))


def test_deletion_waits_for_the_log_of_another_collector(flags, delete, tmp_path):
    quarantine = Quarantine(tmp_path / "data/quarantine/traces")
    with running_server("collector", tmp_path / "data", *flags, SLOW_EXPORT) as collector:
        send_span(collector)
        quarantine.add("1.torn", b"cart", kind=QuarantineKind.DAMAGED, reason="torn")

        result = delete()

        assert "Deleted spans: 1" in result.stdout, result.stderr
        assert f"quarantined data; repeat this on {read_name(collector)}." in result.stdout
        assert collector.stop() == 0
    assert "has no such data" in delete().stdout  # a collector that has stored everything is not waited for


def test_killed_collector_refuses_deletions_until_it_is_back_or_lost(flags, delete, tmp_path, monkeypatch):
    with running_server("collector", tmp_path / "data", *flags, SLOW_EXPORT) as collector:
        eventually(lambda: "Waiting until these collectors" in delete("--dry-run").stderr)
        send_span(collector)
        collector.stop(signal.SIGKILL)
    name = read_name(collector)
    with monkeypatch.context() as patch:
        patch.setattr(waiting_data, "_STALL_SECONDS", 0)

        refusal = delete()

        assert (refusal.returncode, f"not stored yet: {name}." in refusal.stderr) == (1, True)
    with running_server("collector", tmp_path / "data", *flags, SLOW_EXPORT) as collector:
        assert "Deleted spans: 1" in delete().stdout
        collector.stop(signal.SIGKILL)

    monkeypatch.setattr(waiting_data, "_STALL_SECONDS", 0)
    assert "no collector has the name 'typo'" in delete("--lost-collector=typo").stderr
    assert delete(f"--lost-collector={name}", "--dry-run").returncode == 0
    assert delete("--dry-run").returncode == 1
    assert delete(f"--lost-collector={name}").returncode == 0
    assert delete("--dry-run").returncode == 0


def read_name(collector):
    return (collector.data_dir / "collector_name").read_text().strip()
