"""Real agents on loopback. A busy machine may cause more notifications, so the simulation counts them."""

import json
import os
import socket
import sys
from contextlib import ExitStack

import pytest
from spanhouse_agent.command.gossip import create_node
from spanhouse_agent.command.main import main
from spanhouse_agent.command.options import GOSSIP_KEY, CannotStart, read_options
from spanhouse_agent.gossip.health import measure_host, rate_health
from spanhouse_agent.gossip.notifier import Alert, Notification
from spanhouse_agent.telemetry import Metric, Point

from benchmarks.monitors.gossip import running_webhook
from tests.agent.collector import running_collector
from tests.support.children import Child
from tests.support.polling import eventually

KEY = "0123456789abcdef" * 2


@pytest.mark.slow
def test_agents_report_a_kill_and_the_server_and_show_their_peers(tmp_path, capsys):
    (tmp_path / "key").write_text(f"{KEY}\n")

    def start(name, *arguments, **environment):
        command = [sys.executable, "-m", "spanhouse_agent", f"--data-dir={tmp_path / name}", f"--host-name={name}"]
        command += [f"--collector={collector.url}", "--interval=1s", "--gossip-listen=127.0.0.1:0", *arguments]
        process = stack.enter_context(Child([*command, f"--gossip-webhook={url}/hook"], env=os.environ | environment))
        stack.callback(process.kill)
        return process

    def peers(name):
        main(["peers", "--json", f"--data-dir={tmp_path / name}"])
        return {agent["name"]: agent for agent in json.loads(capsys.readouterr().out)["agents"]}

    def has_alert(name, status, host=None):
        alerts = [alert for notification in notifications for alert in notification["alerts"]]
        return (name, status, host) in [
            (alert["labels"]["alertname"], alert["status"], alert["labels"].get("host_name")) for alert in alerts
        ]

    with running_collector() as collector, running_webhook() as (url, notifications), ExitStack() as stack:
        collector.status = 502
        start("a", f"--gossip-key-file={tmp_path / 'key'}")
        bootstrap = f"--gossip-peers={eventually(lambda: peers('a'))['a']['address']}"
        agent_b, agent_c = (start(name, bootstrap, **{GOSSIP_KEY: KEY}) for name in "bc")
        eventually(lambda: all([peer["state"] for peer in peers(name).values()].count("alive") == 2 for name in "abc"))
        agent_c.kill()
        eventually(lambda: has_alert("AgentDown", "firing", "c") and has_alert("ServerUnreachable", "firing"))
        collector.status = 200
        eventually(lambda: has_alert("ServerUnreachable", "resolved"))
        eventually(lambda: peers("a")["b"]["checks"]["memory"] is not None and peers("a")["c"]["state"] == "down")
        agent_b.terminate()
        eventually(lambda: peers("a")["b"]["state"] == "left")
        assert main(["peers", f"--data-dir={tmp_path / 'a'}"]) == 1
        lines = capsys.readouterr().out.splitlines()
    assert [line.split()[:3:2] for line in lines[1:4]] == [["a", "self"], ["b", "left"], ["c", "down"]]
    assert lines[4] == "connected to 0/1 peers"
    assert main(["peers", f"--data-dir={tmp_path / 'a'}"]) == 3


@pytest.mark.slow
def test_copy_counts_as_a_server_only_once_it_assigns_the_checks(tmp_path):
    def statuses():
        alerts = [alert for notification in notifications for alert in notification["alerts"]]
        return [alert["status"] for alert in alerts if alert["labels"]["alertname"] == "ServerUnreachable"]

    with running_collector() as collector, running_collector() as copy, ExitStack() as stack:
        url, notifications = stack.enter_context(running_webhook())
        collector.status = 502
        command = [sys.executable, "-m", "spanhouse_agent", f"--data-dir={tmp_path}", "--interval=1s"]
        command += [f"--collector={collector.url}", f"--copy={copy.url}"]
        command += ["--gossip-listen=127.0.0.1:0", f"--gossip-webhook={url}/hook"]
        agent = stack.enter_context(Child(command, env=os.environ | {GOSSIP_KEY: KEY}))
        stack.callback(agent.kill)
        eventually(lambda: copy.points and "firing" in statuses())
        copy.assignment = {"version": "v1", "checks": [], "members": ["a", "b"]}
        eventually(lambda: "resolved" in statuses())


@pytest.mark.parametrize(
    ("flags", "key", "message"),
    [
        ({"gossip_peers": "127.0.0.1:7946"}, KEY, "set gossip_listen"),
        ({"gossip_listen": "127.0.0.1:0"}, "", "needs a key of at least 32 characters"),
        ({"gossip_listen": "127.0.0.1:0"}, "secret", "needs a key of at least 32 characters"),
        ({"gossip_listen": "127.0.0.1:0", "gossip_key_file": "missing"}, KEY, "cannot read missing"),
        ({"gossip_listen": "7946"}, KEY, "expected a host and a port"),
        ({"gossip_peers": "[::1]:70000"}, KEY, "expected a host and a port"),
        ({"gossip_webhook": "chat.example/secret"}, KEY, "expected a URL"),
    ],
)
def test_errors_say_what_to_set_and_hide_secrets(tmp_path, monkeypatch, flags, key, message):
    monkeypatch.setenv(GOSSIP_KEY, key)
    with pytest.raises(CannotStart, match=message) as error:
        create_node(read_options({"data_dir": str(tmp_path), **flags}, {}), "id", float)
    assert "secret" not in str(error.value)


def test_gossip_is_off_by_default_and_needs_a_free_port(tmp_path, monkeypatch):
    monkeypatch.setenv(GOSSIP_KEY, KEY)
    assert create_node(read_options({"data_dir": str(tmp_path)}, {}), "id", float) is None
    with socket.socket(type=socket.SOCK_DGRAM) as listener:
        listener.bind(("127.0.0.1", 0))
        flags = {"data_dir": str(tmp_path), "gossip_listen": f"127.0.0.1:{listener.getsockname()[1]}"}
        with pytest.raises(ValueError, match="gossip_listen: cannot listen"):
            create_node(read_options(flags, {}), "id", float)


def test_health_is_that_of_the_worst_check():
    readings = [("cpu.utilization", 0.5), ("filesystem.utilization", 0.85), ("filesystem.utilization", 0.1)]
    readings += [("network.packets", 200), ("network.errors", 2)]
    health = measure_host(Point(Metric(f"system.{name}", "", ""), 0, value) for name, value in readings)
    assert health == (50, None, 1, 85)
    assert [rate_health(values) for values in ((50,), (*health, 99), (*health, 100))] == [
        "healthy",
        "degraded",
        "unhealthy",
    ]


def test_names_stay_text_in_a_chat():
    document = Notification(frozenset([Alert("AgentDown", "<!here>", "1")]), frozenset()).to_json("a")
    assert document["text"].endswith("firing: the agent on &lt;!here&gt; is down or cut off")
    assert document["alerts"][0]["labels"]["host_name"] == "<!here>"
