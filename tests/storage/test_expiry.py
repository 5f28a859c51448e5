"""Expiry in the embedded engine, with a clock that jumps. The engine itself has the right time, and old rows."""

import os
import struct
import time

import anyio
import pytest
from spanhouse_storage import Retention, apply_retention
from spanhouse_storage.engine.expiry_hold import ExpiryHold
from spanhouse_storage.retention import expiry
from spanhouse_storage.retention.expiry import Expiry

from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.not_on_cluster

HOUR, DAY = 3600, 86_400
START = 1_700_000_000
# A table whose parts expire as a whole, and one whose rows expire.
INSERTS = (
    "INSERT INTO important_traces (ts) SELECT now() - INTERVAL 400 DAY",
    "INSERT INTO audit_log (at) SELECT toUnixTimestamp(now() - INTERVAL 400 DAY)::Int64 * 1000",
)
ROWS = "SELECT (SELECT count() FROM important_traces) + (SELECT count() FROM audit_log) AS rows"


class Process:
    """A process that starts at a time, without an engine."""

    def __init__(self, path, seconds):
        self.seconds = seconds
        self.hold = ExpiryHold(path, lambda: START + self.seconds)

    def is_held_at(self, seconds):
        self.seconds = seconds
        if self.hold.may_end():
            self.hold.end()
        is_active = self.hold.is_active()
        self.hold.save()
        return is_active


def start_at(path, seconds):
    """Return whether a process that starts at a time holds expiry back."""
    return Process(path, seconds).is_held_at(seconds)


def run_at(path, seconds, hours=2):
    """Return whether expiry is held back at the start of a process, after a minute, and at its end."""
    process = Process(path, seconds)
    return [process.is_held_at(seconds + passed) for passed in (0, 60, hours * HOUR)]


def test_hold_lasts_a_day_whatever_restarts_there_are(tmp_path, caplog):
    assert [start_at(tmp_path, seconds) for seconds in (0, DAY, 2 * DAY)] == [False] * 3
    assert start_at(tmp_path, 12 * DAY)
    assert "jumped ahead by 10.0 days" in caplog.text
    assert start_at(tmp_path, 12 * DAY + 20 * HOUR)
    assert "no data expires for 4.0 hours" in caplog.messages[-1]
    assert run_at(tmp_path, 12 * DAY + 22 * HOUR) == [True, True, False]


def test_data_expires_from_the_second_week_on_if_the_machine_runs_two_hours_a_week(tmp_path):
    weeks = [run_at(tmp_path, week * 7 * DAY) for week in range(30)]
    assert weeks == [[False] * 3, [True] * 3] + [[True, False, False]] * 28


def test_jump_far_beyond_the_usual_pause_holds_for_a_day(tmp_path):
    for week in range(3):
        run_at(tmp_path, week * 7 * DAY)
    assert run_at(tmp_path, 400 * DAY) == [True] * 3
    assert run_at(tmp_path, 14 * DAY + 3 * HOUR) == [False] * 3
    assert run_at(tmp_path, 300 * DAY) == [True] * 3, "a wrong clock is no usual pause"


def test_pause_is_no_longer_usual_after_a_day_without_one(tmp_path):
    run_at(tmp_path, 0)
    assert run_at(tmp_path, 30 * DAY, hours=24) == [True, True, False]
    assert run_at(tmp_path, 40 * DAY) == [True] * 3


def test_hold_of_an_earlier_version_continues(tmp_path):
    (tmp_path / "clock").write_bytes(struct.pack("<3q", START, 9 * DAY, 2 * HOUR))
    assert run_at(tmp_path, 0) == [True, True, False]


def test_hold_does_not_end_during_a_downtime_but_a_minute_after_the_start(tmp_path):
    assert [start_at(tmp_path, seconds) for seconds in (0, 9 * DAY, 9 * DAY + 14 * HOUR)] == [False, True, True]
    process = Process(tmp_path, 0)
    assert [process.is_held_at(10 * DAY + 2 * HOUR + seconds) for seconds in (0, 59, 60)] == [True, True, False]


def test_hold_ends_when_the_clock_is_corrected_but_not_after_a_small_step_back(tmp_path):
    process = Process(tmp_path, 0)
    assert [process.is_held_at(seconds) for seconds in (9 * DAY, 9 * DAY - HOUR, 60)] == [True, True, False]
    assert process.is_held_at(9 * DAY)
    assert not start_at(tmp_path, 120)


@pytest.mark.parametrize("content", [None, b"", bytes(24), b"\xff" * 24])
def test_newest_table_directory_replaces_a_missing_or_damaged_file(tmp_path, content):
    table = tmp_path / "store/abc/abcdef"
    table.mkdir(parents=True)
    os.utime(table, (START, START))
    if content is not None:
        (tmp_path / "clock").write_bytes(content)
    assert not Process(tmp_path, HOUR).hold.is_active()
    assert Process(tmp_path, 3 * DAY).hold.is_active()


@pytest.mark.anyio
@pytest.mark.slow
async def test_engine_deletes_nothing_from_its_start_until_the_hold_ends(embedded_stores, tmp_path, monkeypatch):
    def read_tables(store):
        return store.rows("SELECT name, engine_full FROM system.tables WHERE database = currentDatabase()")

    monkeypatch.setattr(expiry, "_POLLS_PER_ROUND", 2)
    with embedded_stores.open(tmp_path) as store:
        apply_retention(store, Retention())
        store.command("SYSTEM STOP MERGES")
        for sql in INSERTS:
            store.command(sql)
        tables = read_tables(store)
    last_run = ExpiryHold(tmp_path, lambda: time.time() - 400 * DAY)
    last_run.is_active()
    last_run.save()
    with embedded_stores.reopen(tmp_path) as store:
        assert read_tables(store) == tables

    last_run._block_merges(is_held=True)  # as if a process was killed during its start
    with embedded_stores.reopen(tmp_path) as store:
        calls, is_rolled_up = [], anyio.Event()

        async def roll_up():
            return is_rolled_up.is_set()

        job = Expiry(store, lambda: calls.append(1), roll_up=roll_up)
        await job.step()
        for table in ("important_traces", "audit_log"):
            store.command(f"OPTIMIZE TABLE {table} FINAL")
        assert (store.rows(ROWS), calls, read_tables(store)) == ([{"rows": 2}], [], tables)

        for hours in (13, 26):
            store.expiry_hold._clock = lambda hours=hours: time.time() + hours * HOUR
            await job.step()
        assert (store.rows(ROWS), calls, store.expiry_hold.is_active()) == ([{"rows": 2}], [], True)
        is_rolled_up.set()
        await job.step()
        assert calls == [1]
        with anyio.fail_after(MAX_SECONDS):
            while store.rows(ROWS) != [{"rows": 0}]:  # a loaded machine may need another turn
                await Expiry(store).step()

        store.command(INSERTS[1])  # Between the turns of the job, the engine cannot act on a jump.
        store.command("OPTIMIZE TABLE audit_log FINAL")
        assert store.rows(ROWS) == [{"rows": 1}]
