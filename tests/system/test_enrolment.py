"""Enrolled agents in installations of several processes."""

import signal
from contextlib import ExitStack, closing

import httpx2
import pytest

from benchmarks.access import store_outage
from tests.support.command import http_request, running_command, running_server
from tests.support.enrolment import agent_secret, bearer, enrol, enrolling_agent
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
