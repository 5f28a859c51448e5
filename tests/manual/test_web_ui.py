"""Guides that begin with steps in the web UI. The names of the controls come from their pages."""

import re

import pytest
from playwright.sync_api import expect

from tests.manual.reader import Guide, wait_for_trace
from tests.support.spans import CLIENT, MILLISECOND, SERVER, request, span
from tests.web_page.test_analyze import cells, pick
from tests.web_page.test_dashboards import button, panel, select_template
from tests.web_page.user import Device, User

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def slow_request(server):
    """Store a slow request with a statement, and a fast request."""
    attributes = {"tenant.id": "acme", "code.file.path": "shop.py", "code.line.number": 46}
    slow = span("GET /slow", kind=SERVER, duration=300 * MILLISECOND, attributes=attributes)
    statement = span(kind=CLIENT, parent=slow, duration=40 * MILLISECOND, attributes={"db.system.name": "sqlite"})
    server.export(request({"catalog": [slow, statement, span("GET /fast", kind=SERVER)]}, version="1.2.0"))
    wait_for_trace(server, "catalog")
    return slow


@pytest.fixture
def user(session, slow_request):
    return User(session.open("/services"), Device(1280, 720, "mouse", "light"))


def follow_link(page, name):
    page.get_by_role("link", name=name, exact=True).click()


def test_filter_finds_only_the_slow_trace(user):
    guide = Guide("docs/guides/search.md")
    traces, _service = guide.terms("Open")
    user.go_to(traces)
    content = user.page.get_by_role("main")
    expect(content).to_contain_text("GET /fast")
    user.search(guide.blocks[0].strip())

    expect(content).not_to_contain_text("GET /fast")
    expect(content).to_contain_text("GET /slow")


def test_analysis_shows_the_database_time_of_a_tenant(user):
    guide = Guide("docs/guides/analyze.md")
    traces, search, tab = guide.terms("1.")
    measures, measure = guide.terms("3.")
    user.go_to(traces)
    user.search(search)
    user.select(user.page.get_by_text(tab, exact=True))
    pick(user, *guide.terms("2."))
    pick(user, measures, "", measure)

    expect(cells(user.page, 1)).to_have_text(["acme"])
    expect(cells(user.page, 3)).to_have_text([re.compile(r"^40(\.0)? ms$")])


def test_new_dashboard_shows_latency_as_a_number(user):
    guide = Guide("docs/guides/dashboards.md")
    dashboards, new_dashboard = guide.terms("1.")
    add_panel, data, shape, add = guide.terms("2.")
    user.go_to(dashboards)
    user.select(button(user.page, new_dashboard))
    user.page.get_by_role("dialog").get_by_label("Name").fill("Shop")
    user.page.keyboard.press("Enter")
    user.select(button(user.page, add_panel))
    select_template(user.page, data, shape)
    user.select(button(user.page, add))

    expect(panel(user.page, re.compile(r"^Latency \(p95\)"))).to_contain_text(re.compile(r"\d ms"))


def test_new_receiver_gets_a_test_and_is_saved(user, website):
    guide = Guide("docs/guides/notifications.md")
    settings, receivers, new_receiver, _role = guide.terms("1.")
    send_test, save = guide.terms("3.")
    follow_link(user.page, settings)
    follow_link(user.page, receivers)
    user.select(button(user.page, new_receiver))
    form = user.page.get_by_role("dialog")
    form.get_by_label("URL").fill(website.url)
    user.select(button(form, send_test))
    expect(form.get_by_role("status")).to_contain_text("delivered")
    assert len(website.requests) == 1

    user.select(button(form, save))
    expect(user.page.get_by_role("list", name=receivers)).to_contain_text("All alerts from warning up")


def test_new_link_leads_to_the_source_code(user, session, slow_request):
    guide = Guide("docs/guides/links.md")
    settings, links, new_link, name, url, save = guide.terms("Open")
    follow_link(user.page, settings)
    follow_link(user.page, links)
    user.select(button(user.page, new_link))
    form = user.page.get_by_role("dialog")
    form.get_by_label(name, exact=True).fill("Source")
    form.get_by_label(url).fill(guide.blocks[0].strip())
    user.select(button(form, save))
    expect(form).to_be_hidden()

    page = session.open(f"/traces/{slow_request.trace_id.hex()}?span={slow_request.span_id.hex()}")
    expect(page.locator("a[href='https://github.com/acme/shop/blob/1.2.0/src/shop.py#L46']")).to_be_visible()
