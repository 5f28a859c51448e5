"""The command on the page Hosts, run by a shell with a real agent."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.support.polling import eventually

pytestmark = pytest.mark.slow


def test_shown_command_enrols_a_host_until_it_is_removed(server, session, tmp_path):
    page = session.open("/network?tenant=enrolment")
    page.get_by_role("button", name="Add hosts").click()
    page.get_by_role("dialog").get_by_label("Location").fill("Joe's rack")
    page.get_by_role("button", name="Create command").click()
    command = page.get_by_role("dialog").locator("pre").inner_text()
    expect(page.get_by_role("dialog").get_by_role("link", name="Install the agent")).to_be_visible()
    environment = {
        "PATH": f"{Path(sys.executable).parent}:{os.defpath}",
        "HOME": str(tmp_path),
        "SPANHOUSE_AGENT_HOST_NAME": "web-1",
        "SPANHOUSE_AGENT_SCRAPERS": "cpu,memory",
    }
    log = tmp_path / "agent.log"
    with log.open("w") as output:
        agent = subprocess.Popen(["/bin/sh", "-c", f"exec env {command}"], env=environment, stderr=output)
    try:
        (node,) = eventually(lambda: server.get_json("/api/v1/nodes", "enrolment")["nodes"])
        assert (node["name"], node["location"]) == ("web-1", "Joe's rack")
        page.reload()
        page.get_by_text("Enrolled hosts").click()
        page.get_by_role("button", name="Remove host").click()
        page.get_by_role("dialog").get_by_role("button", name="Remove", exact=True).click()

        expect(page.get_by_text("No host has its own token.")).to_be_visible()
        eventually(lambda: "this host was removed" in log.read_text())
    finally:
        agent.kill()
        agent.wait()
