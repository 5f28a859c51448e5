"""Stack traces in requests with plain lines."""

from itertools import permutations

import pytest
from spanhouse_collector.errors import MalformedRequest

from tests.collector.test_log_lines import convert
from tests.support.stack_traces import TRACES

JAVA = "java.io.IOException: closed at 12:00:00\n\tat a.B.run(B.java:1)"
PYTHON = 'Traceback (most recent call last):\n  File "a.py", line 1, in run\n    at("12:00:00")\nOSError: at 12:00:00'
LOGURU = 'Traceback (most recent call last):\n\n> File "a.py", line 1, in run\n    1 / a\n        └ 0\n\nOSError: x'
LAYOUTS = {
    "loguru": f"12:00:00 | ERROR | no cart\n{LOGURU}\n\n\nThe above exception was the direct cause:\n\n\n{LOGURU}",
    "loguru-compact": LOGURU.replace("\n\n", "\n"),
    "debug": f"DEBUG trying again\n{PYTHON}",
    "thread": f"Exception in thread Thread-1 (run):\n{PYTHON}",
    "spring": f"2026-01-31 12:00:00 ERROR no cart\n\n{JAVA}\nCaused by: a.Bad: x\nDetail: y\n\tat a.C.run(C.java:1)",
    "aspnet": "fail: Shop[1]\n      No cart.\n      System.Exception: x\n         at Shop.Pay()",
    "zap": "2026-01-31T12:00:00Z\tERROR\tno cart\nmain.pay\n\t/app/a.go:4\nruntime.main\n\t/go/proc.go:250",
    "rails": "F, [2026-01-31T12:00:00 #1] FATAL -- :\nKeyError (no cart):\n  \napp/cart.rb:3:in `pay'",
}


def bodies(lines, **options):
    return [record.body for record in convert("\n".join(lines), **options)]


@pytest.mark.parametrize("name", TRACES | LAYOUTS)
def test_trace_is_one_record_between_other_lines(name):
    trace = (TRACES | LAYOUTS)[name]
    for line in ("plain text", '{"level":"error"}', "  "):
        assert bodies([line, trace, line]) == [text for text in (line, trace, line) if text.strip()]
    assert bodies([trace, trace, " INFO next"]) == [trace, trace, " INFO next"]
    assert bodies([trace.replace("\n", "\r\n")]) == [trace.replace("\n", "\r\n")]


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


def test_long_trace_is_divided_instead_of_cut_off():
    trace = JAVA + "\n\tat a.B.run(B.java:1)" * 4000
    first, second = bodies([trace])
    assert len(first) <= 65_536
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
