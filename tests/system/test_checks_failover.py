"""An edit of a check after the agent's collector has died, with real servers and a real agent."""

import signal
from contextlib import ExitStack

import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.support.command import running_command
from tests.support.polling import eventually
from tests.system.test_group_configuration import Group


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_agent_gets_an_edit_from_the_new_primary(tmp_path):
    def edit(path):
        primary = group.find_primary()
        check = {"http": target.url + path, "interval": "5s"}
        return primary and group.request(primary, "PUT", "checks/shop", check)[0] == 200 and primary

    def state(member):
        return group.request(member, "GET", "checks/shop")[1].get("check", {}).get("state")

    (tmp_path / "alerting.yaml").write_text("builtin_rules: false\n")
    with http_recipient() as target, ExitStack() as stack:
        target.respond = lambda request: (200 if request.path == "/old" else 500, "")
        group = Group(tmp_path, stack, has_witness=False)
        first = eventually(lambda: edit("/old"))
        urls = dict(group.urls)
        flags = [f"--collector={urls.pop(first)}", *(f"--copy={url}" for url in urls.values())]
        flags += [f"--ca-file={tmp_path / 'ca.pem'}", f"--data-dir={tmp_path / 'agent'}", "--interval=5s"]
        stack.enter_context(running_command(tmp_path / "agent.log", *flags, module="spanhouse_agent", cold=True))
        eventually(lambda: all(state(member) == "up" for member in group.servers))

        group.servers.pop(first).stop(signal.SIGKILL)
        second = eventually(lambda: edit("/new"))
        assert state(second) in ("unknown", "down")
        eventually(lambda: state(second) == "down")
        assert target.requests[-1].path == "/new"
