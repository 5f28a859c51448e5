import gc
import gzip
import json

import pytest
from click.testing import CliRunner
from spanhouse_cli import diff_files
from spanhouse_cli.main import main
from spanhouse_collector.transports.otlp_json import request_to_json

from tests.support.suites import USER, basket, write_requests

SLOW = basket(12, is_slow=lambda number: number < 6)


@pytest.fixture
def diff(tmp_path):
    """Return a function that runs the command for two lists of requests: one as JSON, and one as packed protobuf."""

    def run(before, after, *options):
        first, second = tmp_path / "main.otlp", tmp_path / "branch.otlp"
        first.write_text(json.dumps(request_to_json(write_requests(before))) if before else "")
        second.write_bytes(gzip.compress(write_requests(after).SerializeToString()))
        return CliRunner().invoke(main, ["diff", str(first), str(second), *options])

    yield run
    assert gc.isenabled()


def test_more_steps_fail_and_are_named(diff):
    result = diff(basket(12), SLOW)
    title, loop, new, reason, _, _, summary = result.stdout.splitlines()
    assert result.exit_code == 1
    assert title == 'shop  GET /basket/  3 → 24 steps a request, in 6 of 12 requests (customer.tier = "contract")'
    assert loop.split()[:5] == ["+20\N{MULTIPLICATION SIGN}", "repeated", "in", "a", "loop"]
    assert loop.endswith("SELECT * FROM stock WHERE sku = ?")
    assert new.endswith("SELECT * FROM contracts WHERE customer = ?")
    assert (reason, summary) == ("  fails: more steps than before", "1 of 1 request does more work.")


def test_allowed_steps_pass(diff):
    result = diff(basket(12), SLOW, "--allow", "stock", "--max-added", "1", "--json")
    assert (result.exit_code, json.loads(result.stdout)["verdict"]) == (0, "passed")


@pytest.mark.parametrize(
    ("before", "after", "options", "message"),
    [
        ([], basket(1), [], "main.otlp: the file is empty"),
        (basket(1), [("", [USER])], [], "branch.otlp has no request; its calls need a span"),
        (basket(1), basket(1), ["--service", "cart"], "main.otlp has no request of the service cart"),
        (basket(1), [("GET /other", [])], [], "no service and request in common"),
        (basket(1), basket(1), ["--from", "now-1d"], "--from cannot be used to compare files"),
        (basket(1), basket(1), ["--versions", "--data-dir", "/nonexistent"], "no Spanhouse runs"),
    ],
)
def test_exit_code_is_2_if_nothing_is_compared(diff, before, after, options, message):
    result = diff(before, after, *options)
    assert result.exit_code == 2
    assert message in result.output


def test_report_of_sides_without_a_common_request_lists_no_changes(diff):
    sides = basket(2), [("GET /other", [USER])]
    summary = (
        "Nothing was compared, because the sides have no service and request in common. "
        "The first has requests of shop, and the second of shop."
    )
    text, markdown = diff(*sides), diff(*sides, "--format=markdown")

    assert (text.exit_code, text.stdout) == (2, f"{summary}\n")
    assert (markdown.exit_code, markdown.stdout) == (2, f"### Spanhouse diff: no data\n\n`{summary}`\n")
    assert {change["type"] for change in json.loads(diff(*sides, "--json").stdout)["changes"]} == {"new", "removed"}


def test_one_recording_is_not_compared_with_itself(diff, tmp_path):
    diff(basket(1), basket(1))
    first, copy = tmp_path / "main.otlp", tmp_path / "copy.otlp"
    first.copy(copy)
    for second in (first, copy):
        result = CliRunner().invoke(main, ["diff", str(first), str(second)])
        assert (result.exit_code, "nothing could differ" in result.output) == (2, True)


def test_lines_of_single_resources_are_read(diff, tmp_path):
    diff(basket(12), SLOW)
    first = tmp_path / "main.otlp"
    first.write_text("\n".join(map(json.dumps, json.loads(first.read_text())["resourceSpans"])))
    assert "3 → 24 steps" in CliRunner().invoke(main, ["diff", str(first), str(tmp_path / "branch.otlp")]).stdout


def test_sent_text_stays_text(diff):
    name = "GET /`@team`\x1b[2J"
    sides = [(name, [])], [(name, ["SELECT a || `b` FROM <img>"])]
    markdown = diff(*sides, "--format", "markdown").stdout
    assert "`` SELECT a \\|\\| `b` FROM <img> `` |" in markdown
    assert "`` GET /`@team`" in markdown
    assert "\x1b" not in markdown + diff(*sides).stdout


@pytest.mark.slow
def test_large_files_are_read_in_two_processes(diff, monkeypatch):
    monkeypatch.setattr(diff_files, "_MIN_BYTES_FOR_PROCESS", 0)
    assert "3 → 24 steps" in diff(basket(12), SLOW).stdout
    assert diff([], SLOW).exit_code == 2
