"""The state of a real agent on the page of its host."""

import pytest
from playwright.sync_api import expect

from tests.agent.command.test_program import running_agent
from tests.support.polling import eventually
from tests.system.test_agent_state import put_check
from tests.web_page.page_checks import choose
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with quiet_server(tmp_path_factory.mktemp("agents")) as server:
        yield server


def test_host_shows_its_agent_and_failed_checks_first(server, session, tmp_path):
    port = {"tcp": server.http_url.partition("//")[2]}
    checks = {f"port-{number}": port for number in range(10)} | {"queue": {"kafka_producer": f"{port['tcp']}/orders"}}
    for name, keys in checks.items():
        put_check(server, name, keys | {"interval": "1h", "locations": ["eu"]})
    (tmp_path / "sitecustomize.py").write_text("import sys; sys.modules['aiokafka'] = None")
    with running_agent(tmp_path / "agent", f"--collector={server.http_url}", "--location=eu", PYTHONPATH=str(tmp_path)):
        (node,) = eventually(lambda: server.get_json("/api/v1/nodes")["nodes"])
        agent = session.open(f"/network?node={node['id']}").get_by_role("region", name="Agent")

        expect(agent).to_contain_text("Checks: 1 failed, 10 synchronized")
        expect(agent.get_by_role("definition")).to_contain_text(["CPython 3.", "0 since the start"])
        items = agent.get_by_role("listitem")
        expect(items).to_have_count(10)
        expect(items.first).to_contain_text("install the agent's extra kafka")
        expect(items.first.locator("code")).to_have_text("kafka")
        agent.get_by_role("button", name="Show 11 checks").click()
        expect(items).to_have_count(11)

        choose(session.page, "Menu of Usage in the last hour", "Show as table")
        expect(session.page.get_by_role("table", name="Usage in the last hour").get_by_role("row")).to_have_count(12)
