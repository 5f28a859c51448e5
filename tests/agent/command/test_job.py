"""A command under `spanhouse-agent job` behaves as it does without it."""

import os
import pty
import random
import signal
import subprocess
import sys
from subprocess import DEVNULL, PIPE, STDOUT

import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.support.children import Child

pytestmark = pytest.mark.slow

JOB = [sys.executable, "-m", "spanhouse_agent", "job"]


@pytest.fixture
def collector():
    with http_recipient() as recipient:
        yield recipient


def job(collector, script):
    return [*JOB, "backup", f"--collector={collector.url}", "--", "sh", "-c", script]


@pytest.mark.parametrize("words", [["x", "--collector"], ["x", "--colector", "y"], [], [""], ["x", "y"]])
def test_command_runs_despite_wrong_arguments(words):
    result = subprocess.run([*JOB, *words, "--", "sh", "-c", "echo ran; exit 5"], capture_output=True, text=True)
    assert (result.stdout, result.returncode) == ("ran\n", 5)
    assert "without reports" in result.stderr


def test_binary_output_is_unchanged_and_a_success_sends_none(collector):
    data = random.Random(1).randbytes(5_000_000)
    result = subprocess.run(job(collector, "cat"), input=data, capture_output=True)
    assert (result.stdout == data, result.stderr) == (True, b"")
    start, end = collector.requests
    assert (end.headers["x-run-id"], end.body) == (start.headers["x-run-id"], b"")


def test_joined_streams_keep_their_order(collector):
    script = "echo out; echo error >&2; " * 500
    assert subprocess.run(job(collector, script), stdout=PIPE, stderr=STDOUT).stdout == b"out\nerror\n" * 500


def test_discarded_output_is_reported(collector):
    subprocess.run(job(collector, "cat; exit 1"), input=b"line\n" * 99_999 + b"last\n", stdout=DEVNULL, stderr=DEVNULL)
    assert collector.requests[-1].body.endswith(b"line\nlast\n")
    assert len(collector.requests[-1].body) < 10_000


def test_file_stays_a_file_and_only_new_lines_are_reported(collector, tmp_path):
    log = tmp_path / "log"
    log.write_text("old\n")
    with log.open("a") as file:
        subprocess.run(job(collector, "test -f /dev/stdout && echo new; exit 1"), stdout=file, stderr=file)
    assert (log.read_text(), collector.requests[-1].body) == ("old\nnew\n", b"new\n")


def test_terminal_stays_a_terminal(collector):
    controller, terminal = pty.openpty()
    with os.fdopen(controller), os.fdopen(terminal):
        assert subprocess.run(job(collector, "test -t 1"), stdout=terminal).returncode == 0


def test_closed_pipe_ends_the_command(collector):
    # An engine of an earlier test has blocked this signal, and children would inherit that.
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGPIPE])
    with Child(job(collector, "exec cat /dev/urandom"), stdout=PIPE) as process:
        process.stdout.close()
        assert process.wait() == 141


def test_signal_ends_a_job_whose_output_is_not_read(collector):
    with Child(job(collector, "exec cat /dev/urandom"), stdout=PIPE) as process:
        process.stdout.readline()
        process.terminate()
        assert process.wait() == 143


def test_background_process_does_not_delay_the_exit_and_keeps_its_output(collector):
    with Child(job(collector, "exec 3<&0; cat <&3 &"), stdin=PIPE, stdout=PIPE) as process:
        assert process.wait() == 0
        assert process.communicate(b"later")[0] == b"later"
