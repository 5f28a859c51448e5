"""Real workers, whose jobs are found by default."""

import subprocess

import pytest

from tests.support.ports import free_port
from tests.support.programs import require_program

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

JOBS = {("shop.add", None): 3, ("shop.fail", "KeyError"): 1, ("shop.report", None): 1}
OPTIONS = pytest.mark.parametrize("options", [(), ("--find-jobs",)], ids=["default", "option"])


def assert_jobs(programs, expected):
    assert programs.count_jobs() == expected
    slow_jobs = [job.span for job in programs.jobs if job.span.name in ("shop.report", "shop.fetch")]
    assert min(job.end_time_unix_nano - job.start_time_unix_nano for job in slow_jobs) >= 0.2e9
    assert sorted(programs.name_parents("step")) == sorted(job.name for job in slow_jobs)
    (failed,) = (job.span for job in programs.jobs if job.span.status.code)
    (exception,) = failed.events
    assert any("raise KeyError(order)" in pair.value.string_value for pair in exception.attributes)


@OPTIONS
def test_huey(programs, options):
    programs.run(*options, "python", "-m", "huey.bin.huey_consumer", "with_huey.huey")

    assert_jobs(programs, JOBS)


@OPTIONS
def test_skipped_job_of_huey_succeeds_and_an_abandoned_one_fails(programs, options):
    programs.run(*options, "python", "-m", "huey.bin.huey_consumer", "interrupted_huey.huey")

    errors = {"cancel": None, "lock_twice": None, "hang": "SystemExit"}
    assert programs.count_jobs() == {(f"interrupted_huey.{name}", error): 1 for name, error in errors.items()}


@OPTIONS
def test_apscheduler(programs, options):
    programs.run(*options, "python", "with_apscheduler.py")

    assert_jobs(programs, JOBS | {("shop.fetch", None): 1})


@pytest.mark.parametrize("scheduler", ["threads", "cluster"])
def test_dask(programs, scheduler):
    assert programs.run("python", "with_dask.py", scheduler).stdout == "(1, 3, 5, 3)\n"

    assert_jobs(programs, JOBS | {("double", None): 3})


@pytest.fixture(scope="module")
def temporal_address():
    port = free_port()
    options = f"--ip 127.0.0.1 --port {port} --http-port {free_port()} --metrics-port {free_port()} --headless"
    command = [require_program("temporal"), "server", "start-dev", *options.split()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            server.stdout.readline()  # it prints its version when it is ready
            yield f"127.0.0.1:{port}"
        finally:
            server.kill()


@OPTIONS
def test_temporal_has_jobs_for_activities_and_keeps_its_sandbox(programs, temporal_address, options):
    process = programs.run(*options, "python", "with_temporal.py", temporal_address, f"order{len(options)}")

    assert process.stdout == "[1, 2, 3]\n"
    assert "sandbox" not in process.stderr.lower()
    assert_jobs(programs, JOBS | {("shop.fetch", None): 1})


@pytest.mark.parametrize(
    ("options", "variables"), [(["--no-find-jobs"], {}), ([], {"OTEL_PYTHON_DISABLED_INSTRUMENTATIONS": "dask"})]
)
def test_can_be_turned_off(programs, options, variables):
    programs.run(*options, "python", "with_dask.py", "threads", **variables)

    assert programs.name_parents("step") == [None]
    assert programs.jobs == []


def test_check_says_that_jobs_begin_traces_or_why_they_are_not_found(programs):
    assert "that of its sender:\n  apscheduler, dask, huey, temporalio\n" in programs.run("--check").stdout
    assert "without --no-find-jobs" in programs.run("--no-find-jobs", "--check").stdout
