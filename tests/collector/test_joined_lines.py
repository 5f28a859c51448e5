"""Stack traces in requests with plain lines."""

import json
from itertools import permutations

import pytest
from spanhouse_collector.errors import MalformedRequest
from spanhouse_runtime.log_layers import unwrap

from tests.collector.test_log_lines import convert
from tests.storage.level_examples import LINES, NATIVE_LINES
from tests.support.log_files import FORMATS, interleave, write_log
from tests.support.logs import WARN
from tests.support.stack_traces import TRACES

JAVA = "java.io.IOException: closed at 12:00:00\n\tat a.B.run(B.java:1)"
PYTHON = 'Traceback (most recent call last):\n  File "a.py", line 1, in run\n    at("12:00:00")\nOSError: at 12:00:00'
LOGURU = 'Traceback (most recent call last):\n\n> File "a.py", line 1, in run\n    1 / a\n        └ 0\n\nOSError: x'
LAYOUTS = {
    "loguru": f"12:00:00 | ERROR | no cart\n{LOGURU}\n\n\nThe above exception was the direct cause:\n\n\n{LOGURU}",
    "loguru-compact": LOGURU.replace("\n\n", "\n"),
    "warning": f"WARN no user info, trying again\n{PYTHON}",
    "syslog": f"<3>charge failed\n{JAVA}",
    "debug": f"DEBUG trying again: {JAVA}",
    "pydantic": f"{PYTHON}\nid\n  Field required\n    For further information visit\nDEBUG\n  Field required",
    "yaml": f"{PYTHON}\n  in a.yaml, line 1\nexpected <block end>, but found '-'\n  in a.yaml, line 2",
    "sqlalchemy": f"{PYTHON}\nDETAIL:  x\n\n[SQL: SELECT a\nFROM b]\n[parameters: ()]\n(Background on this error)",
    "thread": f"Exception in thread Thread-1 (run):\n{PYTHON}",
    "spring": f"2026-01-31 12:00:00 ERROR no cart\n\n{JAVA}\nCaused by: a.Bad: x\nDetail: y\n\tat a.C.run(C.java:1)",
    "aspnet": "fail: Shop[1]\n      No cart.\n      System.Exception: x\n         at Shop.Pay()",
    "zap": "2026-01-31T12:00:00Z\tERROR\tno cart\nmain.pay\n\t/app/a.go:4\nruntime.main\n\t/go/proc.go:250",
    "rails": "F, [2026-01-31T12:00:00 #1] FATAL -- :\nKeyError (no cart):\n\napp/cart.rb:3:in `pay'",
}


def bodies(lines, **options):
    return [record.body for record in convert("\n".join(lines), **options)]


@pytest.mark.parametrize("name", TRACES | LAYOUTS)
def test_trace_is_one_record_between_other_lines(name):
    trace = (TRACES | LAYOUTS)[name]
    for line in ("plain text", '{"level":"error"}', "  "):
        assert bodies([line, trace, line]) == [text for text in (line, trace, line) if text.strip()]
    assert bodies([trace, trace, " INFO next"]) == [trace, trace, " INFO next"]
    for ending in ("\r\n", "\r", "\r\r\n", "  \n", "\t\r\n"):
        assert bodies([trace.replace("\n", ending)]) == [trace]


def test_adjacent_traces_stay_apart():
    for pair in permutations(TRACES.values(), 2):
        assert bodies(pair) == list(pair)


@pytest.mark.parametrize("name", [name for name in TRACES if "logged" not in name])
def test_crash_is_not_joined_to_the_last_log_line(name):
    assert bodies(["12:00:00 DEBUG ready", TRACES[name]]) == ["12:00:00 DEBUG ready", TRACES[name]]


def test_text_without_frames_stays_apart():
    lines = ["ERROR settings:", "  port: 1", "  at the warehouse (Berlin)", "ValueError: x", "panic: no", "}"]
    assert bodies(lines) == lines


def test_sender_can_keep_lines_apart():
    records = convert(JAVA, query="join_lines=false")
    assert [(record.body, record.resource) for record in records] == [(line, {}) for line in JAVA.split("\n")]
    with pytest.raises(MalformedRequest, match="true or false"):
        convert(JAVA, query="join_lines=never")


@pytest.mark.slow
def test_long_trace_is_divided_instead_of_cut_off():
    trace = JAVA + "\n\tat a.B.run(B.java:1)" * 120_000
    first, second = bodies([trace])
    assert len(first) <= 2 << 20
    assert f"{first}\n{second}" == trace


@pytest.mark.parametrize("name", TRACES)
def test_coloured_trace_is_joined(name):
    trace = "\n".join(f"\x1b[1;31m{line}\x1b[0m" for line in TRACES[name].split("\n"))
    assert bodies([trace, " \x1b[32mINFO\x1b[0m next"]) == [trace, " \x1b[32mINFO\x1b[0m next"]


@pytest.mark.parametrize("name", TRACES)
def test_trace_of_a_container_is_joined_within_its_stream(name):
    stdout, stderr = "2026-01-31T12:00:00.1Z stdout F ", "2026-01-31T12:00:00.1Z stderr F "
    before, after = stdout + "ERROR other", stdout + "  indented"
    lines = [stderr + line for line in TRACES[name].split("\n")]
    assert bodies([before, *lines, after]) == [before, stderr + TRACES[name], after]


@pytest.mark.parametrize(
    "line",
    [
        "INFO synced 10 rows, 0 failed",
        "12:00:00 DEBUG state is ERROR",
        "12:00:00 [error-handler] debug: ready",
        "[12:00:00 DBG] no error",
        "I0131 12:00:00.000000 1 a.go:1] 0 failed",
        'msg="no ERROR here" level=debug',
        "<15>no error",
        "DEBUG ignoring TimeoutError",
    ],
)
def test_trace_does_not_get_a_low_level_from_the_line_before(line):
    for trace in (
        JAVA,
        PYTHON,
        TRACES["python"],
        "Declined: x\n    at pay (/a.js:3:9)",
        LAYOUTS["zap"].split("\n", 1)[1],
    ):
        assert bodies([line, trace]) == [line, trace]


@pytest.mark.parametrize("line", ["WARNING 1 row failed", "synced 10 rows, 0 failed"])
def test_python_crash_is_not_joined_to_a_line_that_is_no_error(line):
    assert bodies([line, TRACES["python"]]) == [line, TRACES["python"]]


@pytest.mark.parametrize("trace", [*LAYOUTS.values(), "Declined\n  twice\n    at pay (/a.js:3:9)"], ids=len)
def test_message_of_python_does_not_take_the_next_trace(trace):
    assert bodies([LAYOUTS["pydantic"], trace]) == [LAYOUTS["pydantic"], trace]


@pytest.mark.parametrize("lines", [["{", '  "a": 1', "}"], ["thread 'main' panicked at src/main.rs:1:1", "  boom"]])
def test_message_of_python_takes_neither_json_nor_a_panic_of_rust(lines):
    assert bodies([PYTHON, *lines]) == [PYTHON, *lines]


@pytest.mark.parametrize("file_format", FORMATS[1:])
def test_parts_and_traces_of_interleaved_streams_are_joined(file_format):
    stdout = write_log(JAVA, file_format, stream="stdout", part_bytes=7)
    records = convert(interleave(stdout, write_log(PYTHON, file_format, part_bytes=7)))
    lines = [unwrap(record.body.encode()) for record in records]
    assert {line.wrapper["stream"]: line.text.decode() for line in lines} == {"stdout": JAVA, "stderr": PYTHON}
    assert len(lines) == 2


def test_lines_that_only_look_like_parts_are_unchanged():
    lines = [json.dumps({"log": text, "stream": "stdout"}) for text in ("one", "two", "\ud800", 3)]
    lines += ['{"log": "cut', "10%\r20%", "field\t"]
    assert bodies(lines) == lines


def test_file_of_docker_may_be_declared_as_json():
    (record,) = convert(write_log(JAVA, "docker"), "application/json")
    assert json.loads(record.body)["log"] == JAVA + "\n"


def test_no_line_to_which_the_store_gives_a_low_level_takes_a_trace():
    for level, lines in [*LINES.items(), *NATIVE_LINES.items()]:
        if 0 < level < WARN:
            assert {bodies([f"{line} 0 failed", JAVA])[-1] for line in lines} == {JAVA}
