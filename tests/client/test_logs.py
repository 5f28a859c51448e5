"""Logs through the Python client and the command `spanhouse logs`, which share a server here."""

from __future__ import annotations

import json
import re
import time
from types import SimpleNamespace

import pytest
from spanhouse_cli.api import Api
from spanhouse_cli.commands import logs as command
from spanhouse_cli.output import format_time
from spanhouse_client import Spanhouse, client

from tests.support.command import invoke_command
from tests.support.logs import ERROR, INFO, logs_request, record
from tests.support.long_search import ORDER_ID, RETRIES, store_bursts
from tests.support.polling import eventually
from tests.support.spans import SECOND, span

pytestmark = pytest.mark.slow

CALL = span()
HOSTILE = "a\x1b]2J\x9b\u202e\rb\n2026-01-01T00:00:00.000Z INFO  forged"


def send(running, tenant, *records):
    headers = {"content-type": "application/x-protobuf", "x-scope-orgid": tenant}
    assert running.post("/v1/logs", logs_request({"web": records}).SerializeToString(), headers)[0] == 200
    stored = Spanhouse(running.url, tenant=tenant)
    eventually(
        lambda: records[-1].body.string_value in [log["body"] for log in stored.get("/api/v1/logs/tail")["logs"]]
    )
    eventually(lambda: stored.logs().meta["freshness"])  # the last insert of a segment sets it


@pytest.fixture(scope="module")
def start():
    return (time.time_ns() // SECOND - 60) * SECOND


@pytest.fixture(scope="module")
def spanhouse(running, start):
    lines = [record(f"line {n}", at=start + n * 10**6, severity=INFO, attributes={"n": n}) for n in range(5)]
    send(
        running, "logs", *lines, record(HOSTILE, at=start + SECOND, severity=ERROR, span=CALL, attributes={"\a": "\b"})
    )
    return Spanhouse(running.url, tenant="logs")


@pytest.fixture
def run(running, spanhouse):
    return lambda *arguments: invoke_command("logs", f"--data-dir={running.data_dir}", "--tenant=logs", *arguments)


@pytest.fixture(scope="module")
def bursts(running):
    store_bursts(running, "bursts")
    return Spanhouse(running.url, tenant="bursts")


@pytest.fixture
def run_in_steps(run, bursts, monkeypatch):
    monkeypatch.setattr(command, "_ANSWER_AFTER", "0s")
    return lambda *arguments: run("--tenant=bursts", *arguments)


@pytest.mark.parametrize(("sort", "order"), [("recent", [3, 2, 1]), ("oldest", [1, 2, 3])])
def test_search_answers_early_only_on_request(bursts, sort, order):
    whole = bursts.get("/api/v1/logs", q=RETRIES, sort=sort)
    early = bursts.get("/api/v1/logs", q=RETRIES, sort=sort, answer_after="0s")

    assert ([log["attributes"]["attempt"] for log in whole["logs"]], whole["cursor"]) == (order, None)
    assert early["logs"] == whole["logs"][:1]
    earlier, later = sorted(int(log["time"]) for log in whole["logs"][:2])
    assert earlier < int(early["searched_until"]) < later
    assert list(bursts.logs(q=RETRIES, sort=sort, answer_after="0s")) == whole["logs"]


def test_command_shows_progress_and_prints_in_order(run_in_steps):
    result = run_in_steps(RETRIES)
    lines, progress = result.stdout.splitlines(), result.stderr.splitlines()

    assert [line.split()[-1] for line in lines] == ["attempt=1", "attempt=2", "attempt=3"]
    assert progress[0] == f"Found: {lines[-1]}"
    assert re.fullmatch(r"Searched back to \S+Z, 1 found so far. Ctrl-C stops.", progress[1])
    assert "More than 1 records may match" in run_in_steps("--limit=1", RETRIES).stderr


def test_command_shows_a_whole_id_first_and_prints_each_record_once(run_in_steps):
    result = run_in_steps(ORDER_ID)
    lines = result.stdout.splitlines()

    assert [line.split()[-1] for line in lines] == [ORDER_ID, f"{ORDER_ID}x", f"{ORDER_ID}x"]
    assert result.stderr.startswith(f"Found: {lines[0]}\nLooked up the id in the index, 1 found so far.")


def test_long_search_without_records_ends_with_hints(run_in_steps, bursts):
    first, *_, hint, suggestion, end = run_in_steps("atempt > 0").stderr.splitlines()

    assert "0 found so far" in first
    assert suggestion == "  Try: 'attempt > 0'"
    assert end == "No records match in the last hour. Use --from for older ones."
    assert bursts.logs(q="atempt > 0", answer_after="0s").meta["hints"][0]["message"] in hint
    assert "Hint" not in run_in_steps("attempt > 2").stderr


@pytest.mark.parametrize(
    ("pages", "attempts", "progress"), [(0, [], "no result yet."), (2, ["attempt=2", "attempt=3"], "2 found so far.")]
)
def test_stopped_command_says_how_far_it_came(run_in_steps, monkeypatch, pages, attempts, progress):
    requests = [Api.request] * pages

    def request_until_stopped(*arguments, **parameters):
        if not requests:
            raise KeyboardInterrupt
        return requests.pop()(*arguments, **parameters)

    monkeypatch.setattr(Api, "request", request_until_stopped)
    result = run_in_steps(RETRIES)
    end = result.stderr.splitlines()[-1]

    assert (result.returncode, [line.split()[-1] for line in result.stdout.splitlines()]) == (130, attempts)
    assert end.startswith("The search was stopped, and more records may match.")
    assert end.endswith(progress)


def test_client_reads_pages_and_counts(spanhouse, monkeypatch):
    monkeypatch.setattr(client, "_MAX_PAGE_SIZE", 2)
    newest, counts = spanhouse.logs(q="line", limit=3), spanhouse.log_counts()

    assert ([log["attributes"]["n"] for log in newest], newest.meta["truncated"]) == ([4, 3, 2], True)
    assert [log["body"] for log in spanhouse.trace_logs(CALL.trace_id.hex())] == [HOSTILE]
    assert [(group["value"], group["total"]) for group in counts] == [("info", 5), ("error", 1)]


def test_command_prints_the_newest_records_in_order(run, start, monkeypatch):
    monkeypatch.setattr(command, "_MAX_PAGE_SIZE", 1)
    result = run("--limit=2", "--service=web", "n", ">", "0")
    second = format_time(start)[:-1]
    assert result.stdout.splitlines() == [f"{second}.00{n}Z INFO  web  line {n}  n={n}" for n in (3, 4)]
    assert "More than 2 records match" in result.stderr


def test_command_prints_hints_about_the_filter(run):
    assert "-zz was read as a negation" in run("--", "line", "-zz").stderr
    assert run("servicename=web").stderr.splitlines()[:2] == [
        "Hint: no log record in the time range has the attribute servicename; similar names: service.name.",
        "  Try: service.name=web",
    ]


def test_command_shows_a_replaced_time_and_no_pair_twice(running):
    send(running, "old", record('status=502 user="a b"', at=86_400 * SECOND, attributes={"n": 1}))
    result = invoke_command("logs", f"--data-dir={running.data_dir}", "--tenant=old")
    assert result.stdout.endswith(' web  status=502 user="a b"  n=1  reported_time="1970-01-02T00:00:00Z"\n')


def test_control_characters_stay_text(run):
    trace_id = CALL.trace_id.hex()
    text, document = (run(f"--trace={trace_id}", *flags).stdout for flags in ((), ("--json",)))

    assert text.partition(" ")[2].splitlines() == [
        rf'ERROR web  a\u001b]2J\u009b\u202e\u000db  \u0007="\b"  trace_id="{trace_id}"',
        "    2026-01-01T00:00:00.000Z INFO  forged",
    ]
    assert (json.loads(document)["body"], document.rstrip().isprintable()) == (HOSTILE, True)


def test_follow_prints_each_record_once(running, run, start, monkeypatch):
    steps = [lambda: send(running, "follow", record("old", at=start), record("new")), lambda: None]

    def wait(_):
        if not steps:
            raise KeyboardInterrupt
        steps.pop(0)()

    monkeypatch.setattr(command, "time", SimpleNamespace(sleep=wait))
    send(running, "follow", record("first"))
    result = run("--tenant=follow", "--follow")
    assert [line.split()[-1] for line in result.stdout.splitlines() if line] == ["first", "old", "new"]
    assert (result.returncode, result.stderr) == (0, "")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [(["--trace=a", "--service=web"], "combined with --service"), (["-f", "--to=now"], "--to"), (["a = "], "position")],
)
def test_wrong_arguments_are_explained(run, arguments, message):
    result = run(*arguments)
    assert (result.returncode > 0, message in result.stderr) == (True, True)
