import fcntl
import json
import os
import pty
import re
import signal
import struct
import sys
import termios
import time
from contextlib import suppress
from types import SimpleNamespace

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_cli.commands import traces as traces_command

from tests.support.children import Child
from tests.support.command import invoke_command, running_command, running_server
from tests.support.logs import logs_request, record, wait_for_records
from tests.support.polling import eventually
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

HOSTILE = "[bold]:smile:\x1b]0;title\x07\x9b2J\u202e"
ESCAPED = r"[bold]:smile:\u001b]0;title\u0007\u009b2J\u202e"
COLUMNS = ", ".join(f"stock.column_{number}" for number in range(40))
STYLE = re.compile(r"\x1b\[[\d;]*m")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server("up", tmp_path_factory.mktemp("reading") / "data", "--no-self-tracing") as server:
        yield server


def store(server, tenant, spans):
    server.export(request(spans), tenant)
    last = [*spans.values()][-1][-1]
    eventually(lambda: server.get(f"/api/v1/traces/{last.trace_id.hex()}", headers={"x-scope-orgid": tenant})[0] == 200)


def past(seconds=30):
    return time.time_ns() - seconds * SECOND


def statement(text, **options):
    return span("SELECT", kind=CLIENT, attributes={"db.system.name": "postgresql", "db.query.text": text}, **options)


@pytest.fixture(scope="module")
def basket(server):
    """Store a request of 100 ms with a loop of statements, a slow statement, a failed call and a log record."""
    start = past()
    root = span("GET /basket", kind=SERVER, start=start, duration=100 * MILLISECOND, error=True)
    loop = [
        statement(f"SELECT {COLUMNS} FROM stock WHERE sku = {n}", parent=root, start=start + n * MILLISECOND)
        for n in range(20)
    ]
    slow = statement("SELECT * FROM contracts", parent=root, start=start + 25 * MILLISECOND, duration=50 * MILLISECOND)
    pay = span("POST /pay", kind=SERVER, parent=root, start=start + 80 * MILLISECOND, duration=10**7, error=True)
    pay.status.message = "card declined"
    store(server, "shop", {"web": [root, *loop, slow], "payment": [pay]})
    declined = record("no funds\nsecond line", at=start + 85 * MILLISECOND, severity=17, span=pay)
    server.export(logs_request({"payment": [declined]}), "shop")
    wait_for_records(server, "payment", 1, "shop")
    return root.trace_id.hex()


@pytest.fixture
def run(server):
    def run(*arguments, tenant="shop"):
        return invoke_command(*arguments, f"--data-dir={server.data_dir}", f"--tenant={tenant}")

    return run


@pytest.fixture
def run_on_terminal(server):
    def run(*arguments, tenant="shop", **environment):
        primary, secondary = pty.openpty()
        fcntl.ioctl(secondary, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
        command = [sys.executable, "-m", "spanhouse_cli", *arguments, f"--data-dir={server.data_dir}"]
        environment |= {"TERM": "xterm", "HOME": os.environ["HOME"]}
        output = b""
        with Child([*command, f"--tenant={tenant}"], stdin=secondary, stdout=secondary, env=environment) as process:
            os.close(secondary)
            with suppress(OSError):  # at the end of the output
                while chunk := os.read(primary, 4096):
                    output += chunk
            os.close(primary)
            assert process.wait() == 0
        return output.decode().replace("\r\n", "\n")

    return run


def test_trace_is_a_waterfall_with_errors_findings_and_logs(run, basket):
    result = run("trace", basket[:8])
    head, waterfall, errors, findings, logs = result.stdout.split("\n\n")

    assert (result.returncode, result.stderr) == (0, "")
    assert re.fullmatch(rf"Trace {basket}\n\S+Z, 100 ms, 23 spans, 2 failed", head)
    assert waterfall.splitlines() == [
        "SERVICE  DURATION  TIME                  SPAN",
        "web        100 ms  ━━━━━━━━━━━━━━━━━━━━  FAILED GET /basket",
        "web         20 ms  ┅┅┅┅                   20 \N{MULTIPLICATION SIGN} SELECT … FROM stock WHERE sku = ?",
        "web         50 ms       ━━━━━━━━━━        SELECT * FROM contracts",
        "payment     10 ms                  ━━     FAILED POST /pay",
    ]
    assert errors == "Errors\n-  payment POST /pay: card declined"
    assert "calls SELECT … FROM stock WHERE sku = ? at postgresql 20 times in sequence, 20 ms" in findings
    assert logs.split() == ["Logs", "+85", "ms", "ERROR", "payment", "no", "funds", "…"]


def test_all_spans_and_json_are_available(run, basket):
    assert run("trace", basket, "--all").stdout.partition("Errors")[0].count("FROM stock") == 20
    document = json.loads(run("trace", basket, "--json").stdout)
    assert [row["count"] for row in document["outline"]["rows"]] == [1, 20, 1, 1]
    assert [entry["body"] for entry in document["logs"]] == ["no funds\nsecond line"]


def test_attributes_events_and_stack_traces_are_shown_on_request(server, run):
    root = span("job", start=past(), attributes={"items": 3})
    root.attributes.extend(record(attributes={"key": b"\xff", "limit": float("inf")}).attributes)
    stack = {"exception.stacktrace": "Traceback:\n\tpay.py\n"}
    at = root.start_time_unix_nano + MILLISECOND
    root.events.append(Span.Event(name="exception", time_unix_nano=at, attributes=key_values(stack)))
    store(server, "details", {"worker": [root]})
    arguments = ["trace", root.trace_id.hex()[:8], "--attributes"]

    heading, *lines = run(*arguments, tenant="details").stdout.partition("\nAttributes\n")[2].splitlines()
    (row,) = json.loads(run(*arguments, "--json", tenant="details").stdout)["outline"]["rows"]

    assert heading.startswith(f"worker job ({root.span_id.hex()}, ")
    assert "  items: 3" in lines
    assert lines[-3:] == ["  event exception after 1 ms", "    exception.stacktrace: Traceback:", "            pay.py"]
    assert row["attributes"] == {"items": 3, "key": "/w==", "limit": "Infinity"}
    assert row["events"] == [{"name": "exception", "offset_ns": MILLISECOND, "attributes": stack}]
    assert row["resource"]["service.name"] == "worker"


def test_https_to_a_plain_port_advises_http(server):
    result = invoke_command("traces", f"--url={server.url.replace('http:', 'https:')}")
    assert (result.returncode, "Try http://" in result.stderr) == (1, True)


def test_wrong_token_is_called_wrong(tmp_path):
    with running_server("up", tmp_path / "data", "--no-self-tracing", "--access=required") as server:
        result = invoke_command("traces", f"--url={server.url}", SPANHOUSE_TOKEN="wrong")
    assert ("SPANHOUSE_TOKEN is wrong" in result.stderr, "Authorization" in result.stderr) == (True, False)


def test_large_trace_keeps_its_failures_and_says_what_is_left_out(server, run):
    root = span("job", start=past(), duration=SECOND)
    steps = [span(f"step {n}", parent=root, start=root.start_time_unix_nano + n) for n in range(300)]
    failure = span("save", parent=steps[-1], start=root.start_time_unix_nano + 300, duration=0, error=True)
    store(server, "large", {"worker": [root, *steps, failure]})

    result = run("trace", root.trace_id.hex(), tenant="large")

    assert re.search(r" step 299\n.*  FAILED save\n", result.stdout)
    assert result.stderr == "102 less important rows are left out. Use --all to see them.\n"


def test_trace_without_a_duration_or_a_root_is_shown(server, run):
    orphan = span("late", parent=b"12345678", start=past(), duration=0)
    store(server, "orphan", {"worker": [orphan]})
    output = run("trace", orphan.trace_id.hex(), tenant="orphan").stdout
    assert "0 ns  ━ " in output
    assert "The parent of worker late has not arrived" in output


@pytest.mark.parametrize(("trace_id", "message"), [("ab" * 16, "there is no trace"), ("..", "400"), ("x", "400")])
def test_unknown_trace_is_an_error(run, trace_id, message):
    result = run("trace", trace_id)
    assert (result.returncode, message in result.stderr) == (1, True)


def test_services_are_listed(run, basket):
    header, *rows = (line.split() for line in run("services").stdout.splitlines())

    assert header == ["SERVICE", "STATE", "REQUESTS", "ERRORS", "P50", "P95", "P99"]
    assert {row[0]: row[-8:-4] for row in rows} == {
        "web": ["1", "100%", "100", "ms"],
        "payment": ["1", "100%", "10", "ms"],
    }
    assert len(json.loads(run("services", "--json").stdout)["services"]) == 2
    assert "No service" in run("services", tenant="empty").stderr


def test_traces_are_filtered_sorted_and_paged(server, run, monkeypatch):
    start = past()
    roots = [span(f"job {n}", start=start + n * SECOND, duration=(5 - n) * MILLISECOND, error=n == 1) for n in range(5)]
    store(server, "jobs", {"worker": roots})
    monkeypatch.setattr(traces_command, "_MAX_PAGE_SIZE", 2)

    def numbers(*arguments):
        return [int(line[-1]) for line in run("traces", *arguments, tenant="jobs").stdout.splitlines()[1:]]

    assert (numbers(), numbers("--limit=3"), numbers("--sort=duration", "--limit=2")) == (
        [*range(5)],
        [2, 3, 4],
        [0, 1],
    )
    assert re.fullmatch(
        r"(5|More) traces match. Use --limit to see more.\n", run("traces", "--limit=1", tenant="jobs").stderr
    )
    assert "Try: 'status = error'" in run("traces", "error", tenant="jobs").stderr
    assert "No traces match" in run("traces", "--service=web", tenant="jobs").stderr
    failed = json.loads(run("traces", "--json", "status = error", tenant="jobs").stdout)
    assert failed["trace_id"] == roots[1].trace_id.hex()


@pytest.mark.parametrize("flag", ["--to=now", "--sort=duration"])
def test_follow_needs_the_newest_traces(run, flag):
    assert run("traces", "--follow", flag).returncode == 2


def test_follow_prints_each_matching_trace_once_even_if_it_arrives_late(server, tmp_path):
    def send(name, age, error=True):
        store(server, "live", {"cart": [span(name, start=past(age), error=error)]})

    send("beyond-limit", 9)
    send("before", 5)
    log = tmp_path / "output"
    arguments = ["status = error", "--follow", "--limit=1", f"--data-dir={server.data_dir}", "--tenant=live"]
    with running_command(log, "traces", *arguments) as process:
        eventually(lambda: "before" in log.read_text())
        send("healthy", 0, error=False)
        send("late", 20)
        eventually(lambda: "late" in log.read_text())
        send("last", 0)
        eventually(lambda: "last" in log.read_text())
        process.send_signal(signal.SIGINT)
        assert process.wait() == 0

    assert re.findall("cart: (.*)", log.read_text()) == ["before", "late", "last"]


def test_follow_waits_a_limited_time_for_missing_spans_and_reports_overload(monkeypatch, capsys):
    clock = SimpleNamespace(now=0, monotonic=lambda: clock.now, sleep=lambda s: setattr(clock, "now", clock.now + s))
    monkeypatch.setattr(traces_command, "time", clock)

    def search(*_, **__):
        completed = {"trace_id": "a", "start": "1", "arriving": clock.now < 4}
        return {"traces": [completed, {"trace_id": "b", "start": "2", "arriving": True}], "cursor": "more"}

    batches = traces_command._follow(SimpleNamespace(request=search), {}, set())

    assert [([trace["trace_id"] for trace in next(batches)], clock.now) for _ in range(2)] == [(["a"], 4), (["b"], 12)]
    assert capsys.readouterr().err.count("may be skipped") == 1


def test_terminal_gets_colours_and_lines_that_fit(run_on_terminal, basket):
    for arguments, text in ((["services"], "payment"), (["traces"], f"{basket[:16]} "), (["trace", basket], "━" * 20)):
        output = run_on_terminal(*arguments)
        plain = STYLE.sub("", output)
        assert (text in plain, bool(re.search(r"\x1b\[3\dm", output))) == (True, True)
        assert max(map(len, plain.splitlines())) <= 80
    assert not re.search(r"\x1b\[3\dm", run_on_terminal("trace", basket, NO_COLOR="1"))


def test_sent_text_cannot_control_the_terminal(server, run, run_on_terminal):
    root = span(HOSTILE, kind=SERVER, start=past(), error=True)
    root.status.message = HOSTILE
    store(server, "hostile", {HOSTILE: [root]})
    server.export(logs_request({"log": [record(HOSTILE, at=root.start_time_unix_nano, span=root)]}), "hostile")
    wait_for_records(server, "log", 1, "hostile")

    for arguments in (["services"], ["traces"], ["trace", root.trace_id.hex(), "--attributes"]):
        on_terminal = STYLE.sub("", run_on_terminal(*arguments, tenant="hostile", COLUMNS="200"))
        for output in (on_terminal, *(run(*arguments, *flags, tenant="hostile").stdout for flags in ([], ["--json"]))):
            assert ESCAPED in output
            assert output.replace("\n", "").isprintable()
