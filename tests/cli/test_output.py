import http.server
import json
import threading
import time

import pytest
from spanhouse_cli.errors import CommandError
from spanhouse_cli.output import format_json, format_table, humanize_age
from spanhouse_runtime.units import humanize_size
from spanhouse_server.terminal import escape_control_characters

from tests.support.command import invoke_command

# Red text, a bell, a forged line, a one-byte escape sequence, text from right to left, half of an emoji.
HOSTILE = "\x1b[31mred\x07\nINFO forged\r\x7f\x9b2J\u202egpj.exe\u2066\ud83d"
ESCAPED = r"\u001b[31mred\u0007\u000aINFO forged\u000d\u007f\u009b2J\u202egpj.exe\u2066\ud83d"


def test_only_control_characters_are_escaped():
    assert escape_control_characters(HOSTILE) == ESCAPED
    text = "Grüße, 東京 👩\u200d💻 שלום"
    assert escape_control_characters(text) == text


def test_escaped_json_has_the_same_value():
    text = format_json({"name": HOSTILE})
    assert json.loads(text) == {"name": HOSTILE}
    assert escape_control_characters(text.replace("\n", "")) == text.replace("\n", "")


@pytest.mark.slow
def test_tables_and_errors_are_escaped():
    assert format_table([("message", HOSTILE), ("next", "cell")]) == f"message  {ESCAPED}\nnext     cell"
    error = CommandError("first line\n\x1b]0;title\x07 x")
    assert error.format_message() == "first line\n\\u001b]0;title\\u0007 x"


@pytest.fixture
def server():
    """Serve a status with text of a client."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            refusal = {"at": str(time.time_ns() - 9000 * 10**9), "message": HOSTILE}
            self.wfile.write(json.dumps({"ingest": {"last_refusal": refusal}}).encode())

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--json",)])
def test_status_command_escapes_text_of_clients(server, flags):
    output = invoke_command("status", f"--http={server}", *flags).stdout
    assert "\\u001b[31mred" in output
    assert all(
        line == escape_control_characters(line) and not line.startswith("INFO forged") for line in output.split("\n")
    )


@pytest.mark.slow
def test_status_command_shows_age_of_last_refusal(server):
    lines = invoke_command("status", f"--http={server}").stdout.splitlines()
    assert ["ingest.last_refusal.at", "2 h ago"] in [line.split(maxsplit=1) for line in lines]


@pytest.mark.parametrize(
    ("size", "text"), [(0, "0 B"), (1023, "1023 B"), (1024, "1.0 KiB"), (5 << 20, "5.0 MiB"), (3 << 29, "1.5 GiB")]
)
def test_sizes_are_rounded(size, text):
    assert humanize_size(size) == text


@pytest.mark.parametrize(
    ("seconds", "text"), [(0.4, "now"), (59.9, "59 s ago"), (60, "1 min ago"), (90_000, "1 d ago"), (-7300, "in 2 h")]
)
def test_ages_are_rounded(seconds, text):
    assert humanize_age(seconds) == text
