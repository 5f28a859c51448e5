"""The page that explains what changed."""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import datetime
from urllib.parse import parse_qs, urlsplit
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import Browser, Locator, Page, Route, expect

from tests.support.changed_traffic import store_changed_traffic
from tests.support.command import RunningServer
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import choose, fits, violations

pytestmark = pytest.mark.slow

API = re.compile(r"/api/v1/explain\?")


@pytest.fixture(scope="module", autouse=True)
def stored_at(server: RunningServer) -> int:
    return store_changed_traffic(server, "delay", "odd", "zone", "mix", "steady", "release")


@pytest.fixture
def axe_page(browser: Browser) -> Iterator[Page]:
    """Open a page without the content security policy, which would block axe's script."""
    context = browser.new_context(reduced_motion="reduce", bypass_csp=True)
    yield context.new_page()
    context.close()


def summary(page: Page) -> Locator:
    return page.get_by_role("region", name="Summary")


def first_cause(page: Page) -> Locator:
    return page.get_by_role("list", name="Causes").get_by_role("listitem").first


def query_of(url: str) -> dict[str, list[str]]:
    return parse_qs(urlsplit(url).query)


def ranges_of(url: str) -> list[int]:
    """Return the ends of the baseline and the window in seconds."""
    return [int(query_of(url)[name][0]) // 10**9 for name in ("baseline_from", "baseline_to", "from", "to")]


def slider_times(page: Page) -> list[int]:
    expect(page.get_by_role("slider")).to_have_count(4)
    return [int(slider.get_attribute("aria-valuenow")) for slider in page.get_by_role("slider").all()]


def centre(element: Locator) -> tuple[float, float]:
    element.scroll_into_view_if_needed()
    box = element.bounding_box()
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


def test_start_and_trigger_are_shown_in_local_time(server: RunningServer, browser: Browser, stored_at: int) -> None:
    start = f"{datetime.fromtimestamp(stored_at - 25 * 60, ZoneInfo('Asia/Kolkata')):%H:%M:%S}"
    with browser.new_context(reduced_motion="reduce", timezone_id="Asia/Kolkata", locale="en-GB") as context:
        page = context.new_page()
        page.goto(f"{server.url}/explain?tenant=release")

        expect(summary(page)).to_contain_text(f"since {start}.")
        expect(summary(page).get_by_role("definition").first).to_contain_text(start)
        expect(page.get_by_role("list", name="Possible triggers")).to_contain_text("cart runs the new version 2.0.")
        expect(page.get_by_role("button", name="Time range: Latest change")).to_be_visible()


def test_answer_is_a_headline_with_separate_lines(session: BrowserSession) -> None:
    page = session.open("/explain?tenant=delay")

    expect(page.locator(".verdict-sentence")).to_have_text(re.compile(r"^cart takes \d+\sms longer$"))
    expect(page.locator(".summary-line strong")).to_have_text(["Effect", "Place"])


def test_metric_of_evidence_opens_as_a_chart(session: BrowserSession) -> None:
    def add_metric(route: Route) -> None:
        answer = route.fetch().json()
        answer["causes"][0]["evidence"][0]["metrics_q"] = "vector(42)"
        route.fulfill(json=answer)

    session.page.route(API, add_metric)
    page = session.open("/explain?tenant=delay")

    first_cause(page).get_by_role("link", name="Show chart").click()
    choose(page, "Menu of Query", "Show as table")

    expect(page.get_by_role("table", name="Query").get_by_role("cell").first).to_have_text("42")


def test_only_live_ranges_are_searched(session: BrowserSession, stored_at: int) -> None:
    page = session.open(f"/explain?tenant=delay&from={stored_at - 600}&to={stored_at - 60}")
    assert slider_times(page)[2:] == [stored_at - 600, stored_at - 60]
    expect(summary(page)).not_to_contain_text("Start of the change")

    page.get_by_role("button", name="Time range:").click()
    with page.expect_request(API) as request:
        page.get_by_role("button", name="Last 6 hours").click()

    assert query_of(request.value.url) == {"from": ["now-6h"], "onset": ["auto"]}
    expect(page.get_by_role("slider", name="Window start")).to_have_attribute("aria-valuenow", str(stored_at - 300))


def test_mouse_moves_the_window_and_shortens_the_baseline(session: BrowserSession) -> None:
    with session.page.expect_response(re.compile(r"/api/v1/latency\?")) as response:
        page = session.open("/explain?tenant=delay&service=web")
    assert sum(point["requests"] for point in response.value.json()["series"][0]["points"]) == 120
    timeline = page.get_by_role("region", name="Timeline")
    expect(timeline.get_by_role("figure")).to_have_text(["Requests per second", "Error rate", "Latency (p95)"])
    wait_until_loaded(page)
    baseline_from, _, start, end = slider_times(page)
    grip = page.get_by_role("slider", name="Window start")
    axis_seconds = int(grip.get_attribute("aria-valuemax")) - int(grip.get_attribute("aria-valuemin"))
    plot_width = timeline.locator(".range-bands").evaluate("bands => bands.clientWidth")
    expect(timeline.locator(".u-over").first).to_have_js_property("clientWidth", plot_width)

    x, y = centre(grip)
    page.mouse.move(x, y)
    page.mouse.down()
    page.mouse.move(x - 100, y, steps=2)
    page.mouse.up()

    expect(page).to_have_url(re.compile("baseline_to="))
    moved = pytest.approx(start - 100 / plot_width * axis_seconds, abs=2)
    assert ranges_of(page.url) == [baseline_from, moved, moved, end]
    expect(summary(page)).to_contain_text("Likely cause")
    expect(summary(page)).not_to_contain_text("Start of the change")

    page.get_by_role("button", name="Find the latest change").click()
    expect(grip).to_have_attribute("aria-valuenow", str(start))
    assert query_of(page.url) == {"tenant": ["delay"], "service": ["web"]}


def test_touch_moves_the_baseline(server: RunningServer, browser: Browser) -> None:
    phone = {"width": 390, "height": 844}
    with browser.new_context(reduced_motion="reduce", has_touch=True, viewport=phone) as context:
        page = context.new_page()
        page.goto(f"{server.url}/explain?tenant=delay")
        before = slider_times(page)
        wait_until_loaded(page)
        x, y = centre(page.get_by_role("region", name="Timeline").get_by_text("Baseline"))

        devtools = context.new_cdp_session(page)
        for event, points in (("Start", [x]), ("Move", [x - 30]), ("End", [])):
            touches = [{"x": point, "y": y} for point in points]
            devtools.send("Input.dispatchTouchEvent", {"type": f"touch{event}", "touchPoints": touches})

        expect(page).to_have_url(re.compile("baseline_to="))
        shifts = [new - old for new, old in zip(ranges_of(page.url), before, strict=True)]
        assert shifts[0] == shifts[1] < 0
        assert shifts[2:] == [0, 0]


def test_keys_move_the_ranges_and_keep_the_focus(session: BrowserSession) -> None:
    page = session.open("/explain?tenant=delay")
    baseline_from, baseline_to, start, end = slider_times(page)
    grip = page.get_by_role("slider", name="Baseline end")

    for key, baseline in (
        ("ArrowLeft", [baseline_from, baseline_to - 60]),
        ("Shift+ArrowLeft", [baseline_from - 60, baseline_to - 120]),
    ):
        with page.expect_request(API):
            grip.press(key)
        expect(summary(page)).to_contain_text("Likely cause")
        expect(grip).to_be_focused()
        assert ranges_of(page.url) == slider_times(page) == [*baseline, start, end]


def test_scores_appear_on_request_and_evidence_only_once(session: BrowserSession) -> None:
    page = session.open("/explain?tenant=delay")
    causes = page.get_by_role("list", name="Causes")
    expect(causes.get_by_role("heading")).to_have_text(["1. cart"])
    expect(causes).to_contain_text("The cause could also be in web")
    expect(causes).not_to_contain_text(re.compile("score|z ="))

    page.get_by_role("switch", name="Scores").click()

    expect(causes).to_contain_text(re.compile(r"Score [\d.]+, 75(\.0)?% of all scores.*z = \d"))
    assert query_of(page.url) == {"tenant": ["delay"], "scores": ["1"]}


def test_cause_links_to_its_traces(session: BrowserSession) -> None:
    with session.page.expect_response(API) as response:
        page = session.open("/explain?tenant=delay")
    answer = response.value.json()
    evidence = answer["causes"][0]["evidence"][0]

    assert query_of(response.value.url) == {"onset": ["auto"]}
    expect(summary(page)).to_contain_text("Likely cause")
    expect(summary(page)).to_contain_text(answer["causes"][0]["text"])
    expect(first_cause(page).get_by_role("heading")).to_have_text("1. cart")
    expect(first_cause(page)).to_contain_text(answer["causes"][0]["text"])
    parts = page.get_by_role("list", name="Change by part").get_by_role("listitem")
    expect(parts).to_contain_text(["Within services \N{MINUS SIGN}10 ms", "Between services +200 ms", " 0", " 0"])
    faster, slower = (parts.nth(index).locator("i").bounding_box() for index in (0, 1))
    assert faster["x"] + faster["width"] == pytest.approx(slower["x"], abs=1)
    assert slower["width"] == pytest.approx(20 * faster["width"], rel=0.02)

    example = first_cause(page).get_by_role("link", name="Example trace").first
    expect(example).to_have_attribute("href", re.compile(f"^/traces/{evidence['examples'][0]}"))
    compare = first_cause(page).get_by_role("link", name="Compare with baseline").first.get_attribute("href")
    first_cause(page).get_by_role("link", name="Find traces").first.click()
    expect(page.get_by_text("50 of 60")).to_be_visible()
    window = {end: [answer["window"][end]] for end in ("from", "to")}
    assert query_of(page.url) == {"tenant": ["delay"], "q": [evidence["q"]], **window}
    session.open(compare)
    expect(page.get_by_text("This trace took 230 ms. The other trace took 40 ms")).to_be_visible()


def test_attribute_links_to_affected_spans(session: BrowserSession) -> None:
    page = session.open("/explain?tenant=zone")
    row = first_cause(page).get_by_role("row").filter(has_text="cloud.availability_zone = b")
    expect(row.get_by_role("cell")).to_have_text(["100%", "0%"])

    row.get_by_role("link").click()

    expect(page.get_by_text("30 of 30")).to_be_visible()


def test_controls_set_parameters(session: BrowserSession) -> None:
    page = session.open("/explain?tenant=mix")
    expect(page.get_by_role("region", name="Mean latency")).to_contain_text("GET /report")

    page.get_by_role("button", name="Service: All").click()
    page.get_by_role("checkbox", name="cart").click()
    page.keyboard.press("Escape")
    page.get_by_label("Operation").select_option("GET /cart")
    expect(page.get_by_role("region", name="Mean latency")).to_contain_text("30 ms → 30 ms")
    expect(summary(page)).to_contain_text("No service has changed")
    page.get_by_role("button", name="p95").click()
    expect(page.get_by_role("region", name="Latency (p95)")).to_contain_text("30 ms → 30 ms")
    expect(summary(page)).to_contain_text("p95, which needs 60: 54 in the baseline and 30 in the window")

    page.get_by_role("button", name="Baseline: The hour before").click()
    with page.expect_request(API) as request:
        page.get_by_role("button", name="A day earlier").click()
    expect(summary(page)).to_contain_text(": 0 in the baseline")
    sent = query_of(request.value.url)
    assert query_of(page.url) | {"from": ["now-15m"], "onset": ["auto"]} == sent | {"tenant": ["mix"]}
    assert int(sent["baseline_to"][0]) - int(sent["baseline_from"][0]) == 900 * 10**9


def test_rejected_baseline_can_be_reset(session: BrowserSession) -> None:
    page = session.open("/explain?tenant=steady&baseline_from=now-1h&baseline_to=now")
    expect(page.get_by_role("alert")).to_contain_text("overlap")

    page.get_by_role("button", name="Use the default options").click()

    expect(summary(page)).to_contain_text("No service has changed")
    expect(summary(page)).to_contain_text("None stands out")
    expect(page.get_by_role("heading", name="Causes")).to_be_hidden()


def test_analysis_is_repeated_only_on_request(session: BrowserSession) -> None:
    session.page.clock.install()
    page = session.open("/explain?tenant=delay")
    expect(summary(page)).to_be_visible()
    pending: list[Route] = []
    page.route(API, lambda route: pending.append(route))

    page.clock.run_for("03:00")
    with page.expect_request(API):
        page.get_by_role("button", name="Analyze again").click()

    expect(page.get_by_text("Comparing the traces")).to_be_visible()
    expect(summary(page)).to_be_hidden()
    (route,) = pending
    route.continue_()
    expect(summary(page)).to_contain_text("Likely cause")


def test_service_page_chart_and_palette_lead_here(session: BrowserSession) -> None:
    page = session.open("/services/web?tenant=delay")
    link = page.get_by_role("link", name="Explain what changed")
    expect(link).to_have_attribute("href", "/explain?tenant=delay&range=1h&service=web")
    plot = page.get_by_role("figure").filter(has_text="Latency (p95)").first.locator(".u-over")
    box = plot.bounding_box()
    page.mouse.move(box["x"] + box["width"] * 0.8, box["y"] + 20)
    page.mouse.down()
    page.mouse.move(box["x"] + box["width"] * 0.98, box["y"] + 20, steps=4)
    page.mouse.up()

    page.get_by_role("figure", name="Latency (p95)").get_by_role("link", name="Explain this range").click()

    expect(first_cause(page).get_by_role("heading")).to_have_text("1. cart")
    expect(page.get_by_role("region", name="Latency (p95)")).to_contain_text("40 ms → 230 ms")
    assert query_of(page.url).keys() == {"tenant", "from", "to", "service", "percentile"}

    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="Go to").fill("expl")
    page.keyboard.press("Enter")
    expect(page.get_by_role("button", name="Service: All")).to_be_visible()


def test_names_stay_text(session: BrowserSession) -> None:
    page = session.open("/explain?tenant=odd")

    expect(first_cause(page).get_by_role("heading")).to_have_text("1. <b>cart␛[2J")
    expect(summary(page)).to_contain_text(re.compile(r"<b>cart[^\x1b]\[2J"))


def test_page_is_accessible_and_fits_a_phone(server: RunningServer, axe_page: Page) -> None:
    axe_page.goto(f"{server.url}/explain?tenant=zone&service=cart&scores=1")
    expect(first_cause(axe_page)).to_be_visible()
    wait_until_loaded(axe_page)
    assert violations(axe_page) == []

    axe_page.set_viewport_size({"width": 390, "height": 844})
    axe_page.get_by_role("button", name="Baseline:").click()
    expect(axe_page.get_by_role("button", name="Apply")).to_be_in_viewport(ratio=1)
    assert fits(axe_page, 390)
