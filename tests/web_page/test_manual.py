"""The manual as a site: its search, its pictures, and the links that lead to it from the web UI."""

import re
from pathlib import Path

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect
from spanhouse_alerting.rules import builtin_groups
from spanhouse_query.web.web_page import BUILD_DIRECTORY
from spanhouse_server.configuration.settings import OPTIONS

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
UI_SOURCES = ROOT / "ui/src"
ANSWERS = {
    "how long is data kept?": "operate/retention",
    "How do I send traces from my Java app?": "guides/sending-data",
    "can I get alerts in Slack?": "guides/notifications",
    "why don't my traces show up?": "operate/troubleshooting",
    "how do I change the port?": "reference/configuration",
    "does it run on Windows?": "reference/platforms",
    "how much RAM do I need?": "operate/sizing",
    "how can I make a backup?": "operate/backup",
    "how do I put a password on the UI?": "operate/access",
    "how do I instrument a Django application?": "guides/instrumentation",
}


def search(page, question):
    """Ask a question, and return the links of the results."""
    page.get_by_role("searchbox").fill(question)
    expect(page.get_by_role("status")).to_contain_text(question)
    return page.get_by_role("region", name="Search results").get_by_role("link")


def test_answering_page_is_among_the_first_three_results(session):
    page = session.open("/manual")
    wrong_results = {}
    for question, answer in ANSWERS.items():
        paths = search(page, question).evaluate_all("links => links.slice(0, 3).map(link => link.pathname)")
        if f"/manual/docs/{answer}.html" not in paths:
            wrong_results[question] = paths
    assert wrong_results == {}


def list_names():
    """Return the names of the built-in alerts, the options, and Spanhouse's own metrics."""
    alerts = [rule.alert for group in builtin_groups().values() for rule in group.rules if rule.alert]
    sources = [path.read_text("utf-8") for part in ("monitors", "server") for path in (ROOT / part).rglob("*.py")]
    alerts += re.findall(r'(?:"alertname": |_ALERT = )"(\w+)"', "".join(sources))
    metrics = re.findall(r"^\| `(\w+)", (ROOT / "docs/reference/own-metrics.md").read_text("utf-8"), re.MULTILINE)
    return [*alerts, *OPTIONS, *metrics]


@pytest.mark.enumerates
def test_each_alert_option_and_metric_is_found_by_its_name(session):
    page, names = session.open("/manual"), [*list_names(), "DiskFillingUp"]
    missed_names = []
    for name in names:
        paths = search(page, name).evaluate_all("links => links.slice(0, 3).map(link => link.pathname)")
        pages = [(ROOT / path.removeprefix("/manual/")).with_suffix(".md") for path in paths]
        if not any(name in page.read_text("utf-8") for page in pages):
            missed_names.append(name)

    assert len(names) > 200
    assert missed_names == []


def test_result_on_the_same_page_shows_its_section(session):
    page = session.open("/manual/docs/operate/access.html")
    search(page, "serve under a path prefix").first.click()
    expect(page.get_by_role("heading", name="Serve under a path prefix")).to_be_in_viewport()


def test_back_returns_to_the_results(session):
    page = session.open("/manual/docs/operate/access.html")
    for question in ["serve under a path prefix", "grafana"]:  # on the same page, and on another
        result = search(page, question).first
        result.click()
        expect(page.locator(":target")).to_be_in_viewport()
        page.go_back()
        expect(result).to_be_visible()
        page.go_forward()
        expect(page.locator(":target")).to_be_in_viewport()


def test_closing_the_search_returns_to_the_reading_position(session):
    page = session.open("/manual/docs/operate/access.html#serve-under-a-path-prefix")
    page.keyboard.type("/tls")
    expect(page.get_by_role("status")).to_contain_text("tls")
    page.keyboard.press("Escape")
    expect(page.locator(":target")).to_be_in_viewport()


def test_enter_moves_to_the_first_result_unless_it_belongs_to_an_input_method(session):
    page = session.open("/manual")
    results = search(page, "logs")
    field = page.get_by_role("searchbox")
    field.dispatch_event("keydown", {"key": "Enter", "isComposing": True})
    expect(field).to_be_focused()
    field.press("Enter")
    expect(results.first).to_be_focused()


def test_search_works_if_the_browser_denies_storage(session):
    session.page.add_init_script("Object.defineProperty(window, 'localStorage', {get() { throw Error('denied') }})")
    expect(search(session.open("/manual"), "logs").first).to_be_visible()


def test_printed_page_is_light_and_cuts_nothing_off(session):
    session.page.set_viewport_size({"width": 720, "height": 1000})
    page = session.open("/manual/docs/guides/sending-data.html")
    light_theme_color = page.evaluate("getComputedStyle(document.body).color")
    page.evaluate("document.documentElement.dataset.theme = 'dark'")

    page.emulate_media(media="print")

    expect(page.locator("body")).to_have_css("color", light_theme_color)
    assert page.locator("pre, table").evaluate_all("nodes => nodes.every(node => node.scrollWidth <= node.clientWidth)")


def test_search_works_without_a_server_and_with_a_misspelled_word(browser):
    with browser.new_context(offline=True) as context:
        page = context.new_page()
        page.goto((BUILD_DIRECTORY / "manual/docs/README.html").as_uri())
        search(page, "graffana").first.click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("Grafana")


@pytest.mark.parametrize(
    ("system", "selected", "shown"), [("dark", "system", "dark"), ("dark", "light", "light"), ("light", "dark", "dark")]
)
def test_page_is_accessible_and_has_the_screenshots_of_the_theme(session, system, selected, shown):
    session.page.emulate_media(color_scheme=system)
    session.page.add_init_script(f"localStorage.setItem('theme', '{selected}')")

    page = session.open("/manual/docs/guides/logs.html")

    image = f"{session.url}/manual/docs/images/page-logs-{shown}.png"
    expect(page.locator("picture img")).to_have_js_property("currentSrc", image)
    assert Axe().run(page).response["violations"] == []


def test_indented_commands_are_code():
    assert "<code>make demo" in (BUILD_DIRECTORY / "manual/CONTRIBUTING.html").read_text()


def test_diagrams_are_drawn(session):
    diagram = session.open("/manual/docs/internals/architecture.html").get_by_alt_text("flowchart").first
    assert diagram.evaluate("image => image.naturalWidth") > 0


def test_links_of_the_web_ui_lead_to_existing_pages_and_headings(server):
    sources = "".join(path.read_text() for path in UI_SOURCES.rglob("*.ts*"))
    targets = re.findall(r'(?:manual: |<ManualLink to=)"([^"#]+)#?([^"]*)"', sources)
    assert len(targets) > 20
    for path, anchor in targets:
        status, html = server.get(f"/manual/{path.replace('.md', '.html')}")
        assert status == 200, path
        assert not anchor or f'id="{anchor}"'.encode() in html, f"{path}#{anchor}"


def test_page_in_an_error_of_the_server_is_a_link(session):
    page = session.open("/metric?promql=limitk(1, up)")
    link = page.get_by_role("alert").get_by_role("link", name="docs/reference/promql.md")
    expect(link).to_have_attribute("href", "/manual/docs/reference/promql.html")
