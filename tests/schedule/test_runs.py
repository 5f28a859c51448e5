"""The schedule with the real Makefile, git and pytest, in a small repository."""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.schedule.__main__ import LAST_START
from tests.schedule.durations import Durations
from tests.schedule.rotation import LAP_HOURS, select_due
from tests.schedule.runner import Plan, run_plan
from tests.schedule.shard_reads import read_same_on_shards
from tests.schedule.units import Suite, Unit
from tests.support.programs import require_program

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
HOUR = 3600
CART, STOCK = Unit(Suite.MAIN, "tests/shop/test_cart.py"), Unit(Suite.MAIN, "tests/shop/test_stock.py")
SECONDS = {CART: 15, STOCK: 15}
STOCK_IS_DUE = next(time for time in range(10**9, 2 * 10**9, HOUR) if select_due(SECONDS, time) == [STOCK])
MODULE = """
import time, pytest

def test_fast(): ...

@pytest.mark.slow
@pytest.mark.parametrize("number", [1, 2, 3])
def test_slow(number):
    {}
"""
READS = """
import pytest
from spanhouse_storage import Store

def read(table):
    with pytest.raises(AttributeError):  # there is no store
        Store.rows(None, f"SELECT 1 FROM {table}")

@pytest.fixture(scope="module")
def answer(): read("logs")

def test_spans(): read("all_spans")
def test_leases(): read("leases")
def test_first_use(answer): ...
def test_second_use(answer): ...
"""


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(require_program("git")).parent), prepend=os.pathsep)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    # The Makefile uses this environment instead of installing one.
    monkeypatch.setenv("MAKEFLAGS", f"TOOLS= PYTHON=unused JOBS=1 ARGS= SINCE= STARTED= PART= VENV={sys.prefix}")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTEST_ADDOPTS", "-p xdist -p timeout -v")
    shutil.copy(ROOT / "Makefile", ".")
    shutil.copytree(ROOT / "tools/make", "tools/make")
    shutil.copy(ROOT / ".gitignore", ".")
    shutil.copytree(
        ROOT / "tests/schedule", "tests/schedule", ignore=shutil.ignore_patterns("test_*", "*.json", "same_*")
    )
    Path("pytest.ini").write_text("[pytest]\nmarkers =\n slow\n enumerates\ntimeout = 600\n")
    Path("tests/shop").mkdir()
    write_test(CART, "pass")
    write_test(STOCK, "pass")
    subprocess.run(["git", "init", "--quiet"], check=True)
    commit(STOCK_IS_DUE - 5 * HOUR)
    commit(STOCK_IS_DUE)


def write_test(unit, statement):
    Path(unit.path).write_text(MODULE.format(statement))


def commit(commit_time):
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com"]
    variables = os.environ | {"GIT_COMMITTER_DATE": f"{commit_time} +0000"}
    subprocess.run([*git, "add", "."], check=True)
    subprocess.run([*git, "commit", "--quiet", "--allow-empty", "--message=Change"], env=variables, check=True)


def make(*arguments):
    return subprocess.run(["make", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def test_failure_in_one_case_of_a_changed_module_fails_after_the_due_tests():
    write_test(CART, "assert number != 2")
    commit(STOCK_IS_DUE)

    result = make("test-scheduled", f"STARTED={time.time()}")

    assert result.returncode != 0
    assert f"== due by rotation (1)\n{STOCK}: 1 passed\n" in result.stdout
    assert f"== changed (1)\n{CART}: 2 passed, 1 failed\n" in result.stdout
    assert "`make test` has failed." in result.stdout
    assert result.stdout.index(f"{STOCK}::") < result.stdout.index(f"{CART}::")


def test_each_lap_runs_another_case():
    output = ""
    for lap in range(3):
        commit(STOCK_IS_DUE + lap * LAP_HOURS * HOUR)
        output += make("test-scheduled").stdout

    assert [output.count(f"PASSED {STOCK}::test_slow[{number}]") for number in (1, 2, 3)] == [1, 1, 1]


def test_uncommitted_module_that_cannot_be_imported_fails():
    assert "No test is selected" in make("test-changed").stdout
    write_test(CART, "(")

    result = make("test-changed")

    assert result.returncode != 0
    assert f"{CART}: 1 failed" in result.stdout


def test_stage_after_the_deadline_is_named_and_is_no_failure():
    result = make("test-scheduled", f"STARTED={time.time() - LAST_START}")

    assert result.returncode == 0
    assert f"{STOCK}: not started before the deadline" in result.stdout


def test_deadline_stops_a_running_stage():
    write_test(CART, f"time.time = lambda: {time.time() + HOUR}")

    result = make("test-scheduled", f"STARTED={time.time()}")

    assert result.returncode == 0
    assert f"{CART}: 1 passed, 2 not started before the deadline" in result.stdout


def test_last_minute_is_for_short_tests_of_the_change():
    now = time.time()
    Path("conftest.py").write_text(f"import time\ntime.time = lambda: {now + LAST_START - 60}\n")
    write_test(CART, "pass\n@pytest.mark.slow\n@pytest.mark.timeout(600)\ndef test_long(): ...")

    output = make("test-scheduled", f"STARTED={now}").stdout

    assert f"{STOCK}: 1 not started before the deadline" in output
    assert f"{CART}: 3 passed, 1 not started before the deadline" in output


def test_test_that_waits_at_the_end_of_the_run_fails(capfd):
    now = time.time()
    Path("conftest.py").write_text(f"import time\ntime.time = lambda: {now}\n")
    write_test(CART, "time.sleep(500)")

    assert not run_plan(Plan({CART: "changed"}, lap=0, last_end=now + 1), [])
    assert "Timeout (>1.0s)" in capfd.readouterr().out


def test_parts_of_a_release_run_all_cases_with_more_inputs():
    write_test(CART, "import os; assert os.environ['CI_RELEASE'] == '1'")

    output = make("test-release", "PART=1/2").stdout + make("test-release", "PART=2/2").stdout

    assert output.count(f"{CART}: 4 passed\n") == output.count(f"{STOCK}: 4 passed\n") == 1
    assert "timeout: 1800.0s" in output


def test_module_that_is_recorded_as_quick_runs_each_time():
    assert str(CART) not in make("test-scheduled").stdout

    assert "Recorded the durations of 1 modules" in make("test-durations", "ARGS=--only=cart").stdout

    assert f"== quick (1)\n{CART}: 1 passed\n" in make("test-scheduled", "SINCE=HEAD").stdout


def test_failing_module_gets_no_duration():
    write_test(CART, "assert False")

    assert make("test-durations").returncode != 0
    assert list(Durations(Path()).recorded) == [str(STOCK)]


def test_enumerating_test_runs_once_with_all_its_cases():
    Path(STOCK.path).write_text(MODULE.format("pass").replace(".slow\n", ".slow\n@pytest.mark.enumerates\n"))

    assert " 3 passed" in make("test-enumerating").stdout
    assert f"{STOCK}: no test applies" in make("test-scheduled").stdout


def test_only_functions_that_read_sharded_tables_are_repeated_on_shards():
    unit = Unit(Suite.SHARDS, "tests/query/test_reads.py")
    Path("tests/query").mkdir()
    Path(unit.path).write_text(READS)

    make("test-durations", "ARGS=--only=shards")

    same = read_same_on_shards(Path())
    assert same == {f"{unit.path}::test_leases"}
    plan = Plan({unit: "due"}, lap=0, same_on_shards=same, is_recording=True)
    assert run_plan(plan, [])
    assert plan.reads_shards.keys() == {f"{unit.path}::test_{name}" for name in ("spans", "first_use", "second_use")}


def test_invalid_arguments_are_named():
    assert "'3/2' is not a part" in make("test-release", "PART=3/2").stdout
    assert "cannot find the changed files" in make("test-changed", "SINCE=nowhere").stdout
    assert "make test ARGS=PATH" in make("test-changed", "ARGS=tests/shop").stdout


def test_crash_of_a_worker_fails_once():
    write_test(CART, "import os; os._exit(1)")

    result = make("test-changed")

    assert result.returncode != 0
    assert f"{CART}: 1 failed" in result.stdout
