"""What the web UI shows while files of the store are damaged."""

import re

import pytest
from playwright.sync_api import expect

from tests.support.command import running_server
from tests.support.damage import active_parts, damage, largest_file
from tests.support.spans import request, span
from tests.system.api import wait_for_spans
from tests.system.damaged_data import QUIET

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    data = tmp_path_factory.mktemp("damage") / "data"
    with running_server("up", data, *QUIET) as server:
        server.export(request({"shop": [span() for _ in range(7)]}))
        wait_for_spans(server, 7)
        server.stop()
    damage(largest_file(active_parts(data / "engine", "spans_v2")[0]), "cut")
    with running_server("up", data, *QUIET) as server:
        yield server


def test_notice_leads_to_the_damaged_parts(session):
    page = session.open("/services")
    notice = page.get_by_role("alert").filter(has_text="is damaged or missing, so results may be incomplete")

    notice.get_by_role("link").click()

    item = page.get_by_role("list", name="Damaged parts").get_by_role("listitem")
    expect(item).to_contain_text(re.compile(r"of the table spans(_v2)?, with 7 rows from .* is damaged and set aside"))
