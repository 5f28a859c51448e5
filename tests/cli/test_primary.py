import json
import signal
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.command import (
    FREE_PORTS,
    SHUTDOWN_TIMEOUT,
    invoke_command,
    run_command,
    running_command,
    running_server,
)
from tests.support.polling import eventually
from tests.support.ports import free_ports

JSON = {"content-type": "application/json"}
MEMBERS = "--members=a=http://127.0.0.1:1 b=http://127.0.0.1:2"


@pytest.fixture
def key_flag(tmp_path):
    (tmp_path / "key").write_text("0123456789abcdef\n")
    return f"--members-key-file={tmp_path / 'key'}"


@pytest.mark.parametrize(
    ("flag", "message"),
    [
        ("--member=c", "members has no 'c'; it has: a, b"),
        ("--members=a=http://127.0.0.1:1 a=http://127.0.0.1:2", "each name and URL once"),
        ("--members=http://127.0.0.1:1", "expected NAME=URL"),
        ("--members=a=http://kim:secret@127.0.0.1:1", "***@127.0.0.1:1"),
        ("--members=", "member requires members"),
    ],
)
def test_invalid_members_are_explained(key_flag, flag, message):
    result = invoke_command("config", "--member=a", MEMBERS, key_flag, flag)
    assert (result.returncode, message in result.stderr, "secret" in result.stderr) == (2, True, False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("witness",), "set member, members and members_key_file"),
        (("witness", "--member=a", f"--members-key-file={__file__}"), "one line of at least 16 ASCII characters"),
        (("up", "--member=a", "--no-alerting", *FREE_PORTS), "only `spanhouse up` with `alerting` can be a member"),
    ],
)
def test_process_that_cannot_be_a_member_does_not_start(key_flag, arguments, message):
    result = run_command(arguments[0], MEMBERS, key_flag, *arguments[1:])
    assert (result.returncode, message in result.stderr) == (2, True)


@pytest.mark.slow
def test_two_instances_and_a_witness_survive_the_loss_of_the_primary(tmp_path, key_flag):
    ports = dict(zip(("a", "b", "tie"), free_ports(3), strict=True))
    members = " ".join(f"{name}=http://127.0.0.1:{port}" for name, port in ports.items())
    start = datetime.now(UTC)

    def flags(name):
        return f"--member={name}", f"--members={members}", key_flag, f"--otlp-http=127.0.0.1:{ports[name]}"

    def fire(name):
        period = {"startsAt": start.isoformat(), "endsAt": (start + timedelta(hours=1)).isoformat()}
        body = json.dumps([{"labels": {"alertname": name}, **period}]).encode()
        for server in servers.values():
            assert server.post("/alertmanager/api/v2/alerts", body, JSON, "http")[0] == 200

    def outcomes(name):
        return [item["outcome"] for item in servers[name].get_json("/api/v1/notifications")["notifications"]]

    def received(name):
        return [item for item in webhook.requests if item.json["commonLabels"]["alertname"] == name]

    with ExitStack() as stack:
        webhook = stack.enter_context(http_recipient())
        options = (
            f"--alerting-file={write_files(tmp_path, webhook.url, analysis=False)}",
            *("--no-self-tracing", "--no-self-metrics"),
        )
        witness = stack.enter_context(
            running_command(
                tmp_path / "tie.log", "witness", f"--data-dir={tmp_path / 'tie'}", SHUTDOWN_TIMEOUT, *flags("tie")
            )
        )
        servers = {
            name: stack.enter_context(running_server("up", tmp_path / name, *options, *flags(name))) for name in "ab"
        }
        fire("First")
        # On a busy machine, the primary can change at any time, and even repeat a notification.
        eventually(lambda: received("First"))
        eventually(lambda: all(outcomes(name) in (["delivered"], ["skipped"]) for name in "ab"))
        count = len(received("First"))
        lost = eventually(lambda: servers["a"].get_json("/api/v1/primary")["primary"])

        servers.pop(lost).stop(signal.SIGKILL)
        fire("Second")
        eventually(lambda: received("Second"))

        assert len(received("First")) == count
        assert len({item.headers["Idempotency-Key"] for item in received("First")}) == 1
        [(name, server)] = servers.items()
        eventually(lambda: f"{name}, elected " in invoke_command("primary", f"--data-dir={server.data_dir}").stdout)
        result = invoke_command("primary", f"--data-dir={server.data_dir}", "--to=nobody")
        assert (result.returncode, "there are: a, b, tie" in result.stderr) == (1, True)
        if (maps := Path(f"/proc/{witness.pid}/maps")).exists():
            assert "chdb" not in maps.read_text()
        witness.send_signal(signal.SIGTERM)
        assert (witness.wait(), server.stop()) == (0, 0)
