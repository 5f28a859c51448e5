import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]


def run(program, *arguments):
    """Return the output of a program, which has to succeed."""
    # Python 3.12 warns of forks in a process with threads, which is what these programs test.
    command = [
        sys.executable,
        "-W",
        "ignore:This process",
        "-m",
        f"tests.instrumentation.spans.programs.{program}",
        *arguments,
    ]
    process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert (process.returncode, process.stderr) == (0, "")
    return process.stdout


def test_forked_child_exports_only_its_own_spans():
    assert sorted(run("forks").splitlines()) == ["child during", "parent after", "parent before"]


@pytest.mark.parametrize(("moment", "spans"), [("before", "100"), ("after", "101")])
def test_spans_are_exported_after_late_gevent_patch(moment, spans):
    assert spans == run("late_gevent", moment).strip()
