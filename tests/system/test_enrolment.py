"""Enrolled agents in installations of several processes."""

import json
import signal
import socket
from contextlib import ExitStack, closing

import httpx2
import pytest
from spanhouse_agent.gossip.view import VIEW_FILE
from spanhouse_agent.scrapers.host import SCRAPERS

from benchmarks.access import store_outage
from tests.support.command import http_request, run_command, running_command, running_server
from tests.support.enrolment import agent_secret, bearer, create_enrolment, enrol, enrolling_agent
from tests.support.libvirt import running_libvirt
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_ports
from tests.support.schema import copy_schema
from tests.system.test_group_configuration import Group

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


def test_collectors_follow_a_separate_query_service(tmp_path):
    def get_checks():
        return second.get("/checks?agent=id-web&location=eu", "otlp_http", bearer(secret))[0]

    copy_schema(tmp_path / "clickhouse/engine", retention=True)
    secret, address = agent_secret(), f"127.0.0.1:{free_ports(1)[0]}"
    with closing(store_outage.Database(tmp_path / "clickhouse")) as database, ExitStack() as stack:
        flags = *database.flags, "--no-self-tracing"
        first, second = (
            stack.enter_context(
                running_server("collector", tmp_path / name, *flags, "--sender-access=required", cold=True)
            )
            for name in "ab"
        )
        stack.enter_context(running_command(tmp_path / "query.log", "query", f"--http={address}", *flags))
        eventually(lambda: "ready, see" in (tmp_path / "query.log").read_text())
        answer = httpx2.post(f"http://{address}/api/v1/enrolment-tokens", json={}, timeout=MAX_SECONDS, trust_env=False)

        assert enrol(first, answer.json()["token"], secret, "web")[0] == 200
        assert enrol(second, answer.json()["token"], agent_secret(), "web")[0] == 409
        eventually(lambda: get_checks() == 200)  # 503 while the store is slow
        assert http_request(address, "DELETE", "/api/v1/nodes/id-web")[0] == 204
        eventually(lambda: get_checks() == 401)


def test_agent_outlasts_its_member_which_later_learns_of_the_removal(tmp_path):
    def hosts(member):
        return group.request(member, "GET", "enrolled-hosts")[1]["hosts"]

    (tmp_path / "alerting.yaml").write_text("builtin_rules: false\n")
    with ExitStack() as stack:
        group = Group(tmp_path, stack, has_witness=True)
        token = group.request("b", "POST", "enrolment-tokens", {"expires": "1h"})[1]["token"]
        flags = f"--collector={group.urls['a']}", f"--copy={group.urls['b']}", f"--ca-file={tmp_path / 'ca.pem'}"
        with enrolling_agent(tmp_path, token, *flags):
            (host,) = eventually(lambda: hosts("b"))
        group.servers.pop("a").stop(signal.SIGKILL)

        with enrolling_agent(tmp_path, "", *flags, "--address=127.0.0.2") as log:
            eventually(lambda: group.request("b", "GET", f"nodes/{host['id']}")[1].get("address") == "127.0.0.2")
            assert "cannot get checks" not in log()
            assert group.request("b", "DELETE", f"nodes/{host['id']}")[0] == 204
            eventually(lambda: "this host was removed" in log())

        group.servers.pop("b").stop()  # the witness has the removal too
        group.start("a")
        eventually(lambda: not hosts("a"))


def test_enrolled_agents_report_machines_and_watch_each_other(tmp_path):
    def hosts_with(query):
        series = server.get_json("/prometheus/api/v1/query", query=query)["data"]["result"]
        return {each["metric"]["host"] for each in series}

    def gossiping_hosts():
        return {agent["name"] for agent in json.loads((tmp_path / "web/agent" / VIEW_FILE).read_text())["agents"]}

    ports = dict(zip(["kvm", "web"], free_ports(2), strict=True))
    (tmp_path / "key").write_text("k" * 32)
    with ExitStack() as stack:
        libvirt = stack.enter_context(running_libvirt())
        libvirt.virsh("create", libvirt.describe("db"))
        _, watched_port = stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()
        (tmp_path / "checks.yaml").write_text(f"peers: {{by: 'tcp:{watched_port}', interval: 5s, timeout: 2s}}")
        flags = f"--checks-file={tmp_path / 'checks.yaml'}", "--no-local-agent"
        server = stack.enter_context(running_server("up", tmp_path / "data", *flags))
        token = create_enrolment(server)["token"]
        logs = []
        host_scrapers = ",".join(name for name in SCRAPERS if name not in ("containers", "virtual_machines"))
        for name, root, scrapers in [("kvm", libvirt.root, "virtual_machines"), ("web", "/", host_scrapers)]:
            (tmp_path / name).mkdir()
            flags = [f"--collector={server.http_url}", f"--host-name={name}", "--address=127.0.0.1"]
            flags += [f"--host-root={root}", f"--scrapers={scrapers}", f"--gossip-key-file={tmp_path}/key"]
            flags += [f"--gossip-listen=127.0.0.1:{ports[name]}", f"--gossip-peers=127.0.0.1:{ports['kvm']}"]
            logs.append(stack.enter_context(enrolling_agent(tmp_path / name, token, *flags)))

        eventually(lambda: hosts_with('{vm_name="db"}') == {"kvm"})
        eventually(lambda: hosts_with("probe_peer_success == 1") == {"kvm", "web"})
        eventually(lambda: "kvm" in gossiping_hosts())
        assert all("enrolled as" in log() and "may not send" not in log() for log in logs)


def test_backup_of_settings_has_enrolments_and_removals(tmp_path):
    backup, web, removed = str(tmp_path / "settings.zip"), agent_secret(), agent_secret()
    with running_server("up", tmp_path / "old", "--no-local-agent") as server:
        token = create_enrolment(server)["token"]
        assert enrol(server, token, web, "web")[0] == enrol(server, token, removed, "db")[0] == 200
        assert http_request(server.addresses["http"], "DELETE", "/api/v1/nodes/id-db")[0] == 204
        assert run_command("backup", backup, "--only=settings", f"--data-dir={server.data_dir}").returncode == 0

    with running_server("up", tmp_path / "new", "--no-local-agent") as server:
        assert enrol(server, "", web, "web")[0] == 401
        assert run_command("restore", backup, "--only=settings", f"--data-dir={server.data_dir}").returncode == 0

        assert enrol(server, "", web, "web")[0] == enrol(server, token, agent_secret(), "mail")[0] == 200
        assert "this host was removed" in enrol(server, token, removed, "db")[1]
