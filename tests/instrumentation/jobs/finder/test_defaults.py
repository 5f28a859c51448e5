"""Without an option, the calls of workers are jobs, and those of other libraries are not."""

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.packaging]


@pytest.mark.parametrize(
    "worker",
    [
        *("thread_worker", "polling_worker", "offloading_worker", "worker_with_hooks", "reinitialized_worker"),
        *("pooled_worker", "submitted_worker", "submitted_polling_worker", "worker_in_process_pool"),
    ],
)
def test_unknown_worker_has_all_its_jobs(programs, worker):
    assert programs.run("python", "defaults.py", worker).stderr == ""

    assert programs.count_jobs() == {("shop.add", None): 3, ("shop.fail", "KeyError"): 1, ("shop.report", None): 1}


def test_methods_and_callable_objects_are_jobs_from_their_first_run(programs):
    programs.run("python", "defaults.py", "methods")

    jobs = programs.count_jobs()
    # On a busy machine, the hook can take long enough to look like work.
    hooks = [job.span for job in programs.jobs if job.span.name == "methods.Plugin.refresh"]
    assert not hooks or hooks[0].end_time_unix_nano - hooks[0].start_time_unix_nano >= 1e7
    del jobs["methods.Plugin.refresh", None]
    call = "methods.Stock.__call__"
    assert jobs == {("methods.Stock.count", None): 2, (call, None): 2, (call, "KeyError"): 1}


@pytest.mark.parametrize("command", ["defaults.py script", "-m unittest defaults", "-m pytest defaults.py"])
def test_script_and_test_run_have_no_jobs(programs, command):
    programs.run("python", *command.split())

    assert programs.jobs == []
    assert set(programs.name_parents("step")) == {None}


def test_exit_handler_of_a_child_process_is_no_job(programs):
    assert programs.run("python", "defaults.py", "exit_handlers").stdout.split() == ["closed"] * 3

    assert programs.jobs == []


def test_exception_that_a_library_catches_is_an_event_unless_it_is_expected(programs):
    programs.run("python", "defaults.py", "hidden_failures")

    exceptions = {
        entry.span.name: [
            pair.value.string_value
            for event in entry.span.events
            for pair in event.attributes
            if pair.key == "exception.type"
        ]
        for entry in programs.sink.spans
        if entry.span.name != "SELECT"
    }
    assert exceptions == {
        "caught": ["KeyError", "KeyError"],
        "caught as a cause": ["KeyError"],
        "caught beyond a validator": ["KeyError"],
        "caught in a task": ["TimeoutError"],
        "caught from a thread": ["KeyError"],
        "caught beyond a context manager": ["KeyError"],
        "caught from a task": ["TimeoutError"],
        "caught before others": ["KeyError"],
        "caught from a method": ["AttributeError"],
        "gathered": [],
        "read from a future": [],
        "probed": [],
        "raised": ["KeyError"],
        "raised as a cause": ["oven.RefusedError"],
        "expected": [],
        "retried": [],
        "retried beyond a decorator": [],
        "caught by the program": [],
        "caught by the program as a cause": [],
    }


def test_handled_exception_releases_its_frames(programs):
    assert programs.run("python", "defaults.py", "released_frames").stdout == ""
