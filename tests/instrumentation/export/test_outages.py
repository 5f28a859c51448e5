"""Outages with real processes: a collector that is killed, and programs that share a spool."""

import os
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.instrumentation.export.instrumented_program import BATCH_SIZE
from tests.instrumentation.export.otlp import read_compressed_span_ids
from tests.support.children import Child
from tests.support.polling import eventually
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

PACKAGE = "tests.instrumentation.export"
HIGH_ID = 10**9  # more than the first program uses


@dataclass
class System:
    """A collector and the programs that export to it."""

    folder: Path
    port: int

    @property
    def journal(self):
        return self.folder / "journal"

    @property
    def spool(self):
        return self.folder / "spool"

    def read_journal(self):
        lines = self.journal.read_text().splitlines() if self.journal.exists() else []
        return sorted(int(span_id) for line in lines if "duplicate" not in line for span_id in line.split()[1:])

    def read_spool(self):
        return [span_id for file in self.spool.glob("*") for span_id in read_compressed_span_ids(file.read_bytes())]

    def count_spool_files(self):
        return len(list(self.spool.glob("*")))

    @contextmanager
    def collector(self):
        process = subprocess.Popen([sys.executable, "-m", f"{PACKAGE}.collector_process", str(self.port), self.journal])
        with process:
            try:
                yield
            finally:
                process.kill()

    @contextmanager
    def program(self, first=0, last=10 * HIGH_ID):
        environment = {
            **os.environ,
            "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{self.port}",
            "SPANHOUSE_OTEL_SPOOL_DIR": str(self.spool),
        }
        command = [sys.executable, "-m", f"{PACKAGE}.instrumented_program", str(first), str(last)]
        with Child(command, env=environment, stdout=subprocess.PIPE, text=True) as process:
            try:
                yield process
            finally:
                process.kill()

    def wait_until_received(self):
        before = len(self.read_journal())
        eventually(lambda: len(self.read_journal()) > before + 50)

    def wait_until_spooled(self):
        before = self.count_spool_files()
        eventually(lambda: self.count_spool_files() > before + 10)

    def wait_until_spool_is_empty(self):
        eventually(lambda: self.count_spool_files() == 0)


@pytest.fixture
def system(tmp_path):
    return System(tmp_path, free_port())


def stop(process):
    """Stop a program as a supervisor does, and return its next unused span id."""
    process.terminate()
    output, _ = process.communicate()
    return int(output)


def test_outages_and_restart_lose_and_duplicate_no_spans(system):
    with system.program() as first:
        with system.collector():
            system.wait_until_received()
        system.wait_until_spooled()
        with system.collector():
            system.wait_until_received()
            system.wait_until_spool_is_empty()
        system.wait_until_spooled()
        next_id = stop(first)
    with system.program(next_id) as second:
        system.wait_until_spooled()
        with system.collector():
            system.wait_until_received()
            system.wait_until_spool_is_empty()
            next_id = stop(second)

    assert sorted(system.read_journal() + system.read_spool()) == list(range(next_id))
    assert len(system.read_spool()) <= 2 * BATCH_SIZE


def test_shared_spool_is_sent_once(system):
    batch_count = 400
    with system.program(last=batch_count * BATCH_SIZE - 1) as process:
        next_id = int(process.communicate()[0])

    with ExitStack() as stack:
        stack.enter_context(system.collector())
        eventually(lambda: system.journal.exists())
        programs = [stack.enter_context(system.program(HIGH_ID * n)) for n in range(1, 4)]
        system.wait_until_spool_is_empty()
        for program in programs:
            stop(program)
        journal = system.journal.read_text()

    assert [span_id for span_id in system.read_journal() if span_id < HIGH_ID] == list(range(next_id))
    assert "duplicate" not in journal
