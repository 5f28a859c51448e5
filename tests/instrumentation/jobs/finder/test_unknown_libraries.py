"""With `--find-jobs`, the calls of any library are jobs, but small callbacks and main functions are not."""

import pstats
import subprocess

import pytest

from tests.instrumentation.sampling.adjusted_count import adjusted_count

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

JOBS = {("shop.add", None): 3, ("shop.fail", "KeyError"): 1, ("shop.report", None): 1}


def run(programs, function, *python_options, **variables):
    return programs.run("--find-jobs", "python", *python_options, "unknown.py", function, **variables)


@pytest.mark.parametrize("function", ["jobs", "command"])
def test_jobs_have_the_names_of_their_functions_below_decorators_and_commands(programs, function):
    assert run(programs, function).stderr == ""

    assert programs.count_jobs() == JOBS
    assert programs.name_parents("step") == ["shop.report"]
    assert programs.name_parents("shop.report") == [None]


def test_library_that_is_no_worker_needs_the_option(programs):
    programs.run("python", "unknown.py", "jobs")

    assert programs.name_parents("step") == [None]
    assert programs.jobs == []


def test_coroutines_are_jobs_if_a_library_awaits_them_or_creates_their_task(programs):
    run(programs, "coroutines")

    assert programs.count_jobs() == {("shop.fetch", None): 2, ("coroutines.refuse", "TimeoutError"): 2}
    assert programs.name_parents("step") == ["shop.fetch"] * 2
    assert programs.name_parents("poll") == [None]


def test_pool_runs_jobs_outside_a_span_but_a_thread_does_not(programs):
    run(programs, "pool")

    assert programs.count_jobs() == {("shop.add", None): 1}
    assert set(programs.name_parents("step")) == {"request", None}


def test_anyio_runs_jobs_in_its_threads_but_not_its_main_function(programs):
    run(programs, "other_loop")

    assert programs.count_jobs() == {("shop.add", None): 2}


def test_handler_is_a_job_once_it_has_done_work(programs):
    run(programs, "handlers")

    assert programs.count_jobs() == {("handlers.store", None): 3, ("shop.fail", "KeyError"): 1}


def test_file_of_spans_has_no_call_that_was_no_job(programs):
    programs.run("--find-jobs", "--spans-file=spans.otlp", "python", "unknown.py", "callbacks")

    assert (programs.folder / "spans.otlp").read_text().count('"code.function.name"') == len(programs.jobs)


def test_small_callbacks_are_no_jobs(programs):
    run(programs, "callbacks")

    # On a busy machine, any call can take long enough to look like work. The later ones are then jobs too.
    first_jobs = {job.span.name: job.span for job in reversed(programs.jobs)}.values()
    assert [job for job in first_jobs if job.end_time_unix_nano - job.start_time_unix_nano < 1e7] == []
    assert programs.name_parents("step") == [None] * 3


def test_inherited_trace_ends_with_the_first_job_and_not_with_a_small_callback(programs):
    run(programs, "script", TRACEPARENT=f"00-{'ab' * 16}-{'cd' * 8}-01")

    inherited = {own.span.name for own in programs.sink.spans if own.span.trace_id.hex() == "ab" * 16}
    is_callback_slow = len(programs.jobs) > 1  # on a busy machine, it can look like work
    assert inherited == (set() if is_callback_slow else {"before"})
    assert programs.name_parents("after") == [None]


def test_main_function_of_an_unknown_library_does_not_hide_jobs(programs):
    run(programs, "unknown_command")

    assert programs.count_jobs() == {("shop.report", None): 1}
    assert programs.name_parents("shop.report") == programs.name_parents("poll") == [None]


def test_frequent_job_is_sampled_with_weights_and_keeps_its_failures(programs):
    run(programs, "flood")

    weights = [adjusted_count(job.span.trace_state) for job in programs.jobs if not job.span.status.code]
    assert len(weights) < 2500
    assert sum(weights) == pytest.approx(5000, rel=0.6)
    assert [adjusted_count(job.span.trace_state) for job in programs.jobs if job.span.status.code] == [1] * 10


def test_job_that_calls_itself_very_often_is_no_longer_watched(programs):
    assert "recursion.count has no more spans as a job" in run(programs, "recursion").stderr

    assert programs.count_jobs() == {("shop.report", None): 1}


def test_endless_recursion_raises_the_usual_error(programs):
    process = run(programs, "endless_recursion")

    assert (process.stdout, process.stderr) == ("None descend\n", "")


def test_installed_package_can_be_the_program(programs):
    (programs.folder / "shop.py").rename(programs.folder / "site-packages/shop.py")
    program = "import oven, shop; oven.work((shop.add, 1, 2))"

    programs.run("--find-jobs", "python", "-c", program)
    assert programs.jobs == []

    programs.run("--find-jobs", "python", "-c", program, SPANHOUSE_OTEL_PACKAGES="shop")
    assert programs.count_jobs() == {("shop.add", None): 1}


@pytest.mark.parametrize("core", ["sysmon", "ctrace"])
def test_coverage_works_beside_it(programs, core):
    run(programs, "jobs", "-m", "coverage", "run", "--include=shop.py", COVERAGE_CORE=core)

    assert programs.count_jobs() == JOBS
    command = [programs.bin_directory / "coverage", "report", "--show-missing"]
    report = subprocess.run(command, cwd=programs.folder, capture_output=True, text=True, check=True).stdout
    assert report.splitlines()[2].split()[-1] == "26-27"  # only the coroutine has not run


def test_profiler_works_beside_it(programs):
    run(programs, "jobs", "-m", "cProfile", "-o", "profile")

    assert programs.count_jobs() == JOBS
    calls = {
        name: own[0]
        for (file, _, name), own in pstats.Stats(str(programs.folder / "profile")).stats.items()
        if file.endswith("shop.py")
    }
    assert (calls["add"], calls["fail"], calls["report"]) == (4, 1, 1)


def test_debugger_works_beside_it(programs):
    commands = ("break shop.py:16", "continue", "p order * 6", "clear 1", "continue", "quit")

    output = run(programs, "jobs", "-m", "pdb", *(f"-c{command}" for command in commands)).stdout

    assert "42" in output.splitlines()
    assert programs.count_jobs() == JOBS


def test_program_runs_if_other_tools_use_all_of_monitoring(programs):
    (programs.folder / "site-packages/sitecustomize.py").write_text(
        "import sys; [sys.monitoring.use_tool_id(tool, 'other') for tool in (3, 4)]"
    )

    process = programs.run("python", "-c", "print('done')")

    assert process.stdout == "done\n"
    assert "other tools use all of sys.monitoring" in process.stderr


@pytest.mark.parametrize("options", [(), ("--find-jobs",)], ids=["default", "option"])
def test_web_server_has_no_jobs_in_its_hooks_or_in_excluded_requests(programs, options):
    command = ["gunicorn", "--bind=127.0.0.1:0", "--config=python:website", "website:app"]
    programs.run(*options, *command, OTEL_PYTHON_EXCLUDED_URLS="health")

    assert programs.count_jobs() == {}
    assert len(programs.name_parents("GET /<name>")) == 1
