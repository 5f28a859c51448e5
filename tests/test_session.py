"""The test session selects a tier, hides optional programs, passes on signals, and leaves no process behind."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from tests.demo.shop_process import is_alive
from tests.support.children import Child
from tests.support.polling import eventually

ROOT = Path(__file__).parents[1]
IN_BACKGROUND = ["sh", "-c", '"$@" & wait', "sh"]
WAITING = [sys.executable, "-c", "import signal; signal.pause()"]
TESTS = f"""
import pytest, signal, subprocess, sys
from pathlib import Path
from tests.support.programs import require_program

def test_declared_program():
    assert subprocess.check_output([require_program("painter")]) == b"painted\\n"

def test_undeclared_program():
    subprocess.run(["painter"])

@pytest.mark.parametrize("name", ["sculptor", "potter", "sculptor"])
def test_missing_program(name):
    require_program(name)

def test_missing_permission():
    pytest.skip("needs root")

def test_interrupt():
    assert subprocess.run(["sh", "-c", "kill -INT $$"]).returncode == -signal.SIGINT

def test_orphan():
    program = "import subprocess as s; print(s.Popen(%r, stdout=s.DEVNULL, start_new_session=True).pid)" % {WAITING}
    Path(__file__).with_name("orphan").write_bytes(subprocess.check_output([sys.executable, "-c", program]))
"""
CASES = """
import pytest

@pytest.mark.slow
@pytest.mark.parametrize("number", [1, 2])
def test_slow(number): ...

@pytest.mark.parametrize("number", [1, 2])
def test_fast(number): ...

@pytest.mark.slow_after(1)
@pytest.mark.parametrize("number", [1, 2, 3])
def test_mixed(number): ...
"""


@pytest.fixture(scope="module")
def session(tmp_path_factory):
    """Run TESTS as a background job, and return their directory and the output."""
    directory = tmp_path_factory.mktemp("session")
    (directory / "test_inner.py").write_text(TESTS)
    for name, script in {"painter": "brush", "brush": "echo painted"}.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)
    variables = {"PATH": f"{directory}:{os.environ['PATH']}", "TEST_MACHINE_PATH": "", "TEST_PROGRAMS": ""}
    variables |= {"TEST_CLUSTER": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": "", "COLUMNS": "200"}
    command = [*IN_BACKGROUND, sys.executable, "-m", "pytest", "-p", "tests.conftest", "-rA", directory]
    process = subprocess.run(command, cwd=ROOT, env=os.environ | variables, stdout=subprocess.PIPE, text=True)
    return directory, process.stdout


def summary(session, name):
    (line,) = [line for line in session[1].partition("short test summary")[2].splitlines() if name in line]
    return line


@pytest.mark.slow
def test_installed_program_runs_only_if_it_is_declared(session):
    assert summary(session, "test_declared_program").startswith("PASSED")
    assert "FileNotFoundError" in summary(session, "test_undeclared_program")


@pytest.mark.slow
def test_skips_are_grouped_by_cause(session):
    lines = session[1].partition("= not run =")[2].splitlines()
    assert lines[1:3] == [
        "3 skipped: potter, sculptor: not installed (.ci/install names the packages)",
        "1 skipped: needs root",
    ]
    assert "short test summary" in lines[3]


@pytest.mark.slow
def test_children_of_a_background_job_receive_sigint(session):
    assert summary(session, "test_interrupt").startswith("PASSED")


@pytest.mark.slow
def test_orphans_end_with_the_session(session):
    eventually(lambda: not is_alive(int((session[0] / "orphan").read_text())))


def test_child_is_killed_with_its_descendants_if_its_block_fails():
    with pytest.raises(KeyError), Child([*IN_BACKGROUND, *WAITING]) as child:  # noqa: PT012
        (descendant,) = eventually(psutil.Process(child.pid).children)
        raise KeyError
    assert child.returncode == -signal.SIGKILL
    eventually(lambda: not is_alive(descendant.pid))


@pytest.mark.slow
def test_no_test_starts_after_the_deadline(tmp_path):
    (tmp_path / "test_inner.py").write_text("def test_late():\n    assert False\n")
    command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", tmp_path]

    variables = {"TEST_DEADLINE": "1", "TEST_CLUSTER": "", "PYTEST_ADDOPTS": ""}
    output = subprocess.check_output(command, env=os.environ | variables, cwd=ROOT, text=True)

    assert "1 skipped: not started before TEST_DEADLINE" in output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "effort", "result", "is_default_tier"),
    [
        ("", "", "3 passed, 4 deselected", True),
        ("-x --lf -k mixed", "", "1 passed, 6 deselected", True),
        ("-n 1", "", "3 passed", True),
        ("-o testpaths=test_inner.py", "", "3 passed, 4 deselected", True),
        ("-n 1 test_inner.py", "", "7 passed", False),
        ("-m slow", "", "5 passed, 3 deselected", False),
        ("", "full", "8 passed", False),
    ],
)
def test_slow_tests_run_only_if_they_are_selected(tmp_path, arguments, effort, result, is_default_tier):
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers =\n slow\n slow_after\n")
    (tmp_path / "test_inner.py").write_text(CASES)
    (tmp_path / "test_long.py").write_text("import pytest\npytestmark = pytest.mark.slow\ndef test_long(): ...\n")
    command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", *arguments.split()]

    variables = {"PYTHONPATH": str(ROOT), "PYTEST_ADDOPTS": "", "TEST_CLUSTER": ""}
    output = subprocess.check_output(
        command, env=os.environ | variables | {"TEST_EFFORT": effort}, cwd=tmp_path, text=True
    )

    assert f"= {result} in " in output
    assert ("Slow tests were left out" in output) == is_default_tier
