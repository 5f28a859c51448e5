from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Locator, Page, expect

from tests.web_page.browsing import wait_until_loaded

RULES = {"runOnly": ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]}
COLOUR_RULES = {"runOnly": ["color-contrast", "link-in-text-block"]}
_RUN_AXE = "async (options) => (await axe.run(options)).violations"


def violations(page: Page) -> list[str]:
    """Return the findings of axe by theme. Themes differ only in their colours."""
    findings = []
    page.evaluate(Axe().axe_script)
    for theme, rules in (("light", RULES), ("dark", COLOUR_RULES)):
        page.emulate_media(color_scheme=theme)
        for violation in page.evaluate(_RUN_AXE, {**rules, "resultTypes": ["violations"]}):
            node = violation["nodes"][0]
            findings.append(f"{theme}: {violation['id']}: {node['html'][:200]} {node['failureSummary'][:300]}")
    return findings


def choose(page: Page, menu: str, entry: str) -> None:
    """Open a menu, and click one of its entries."""
    page.get_by_role("button", name=menu).click()
    page.locator(".popover").get_by_text(entry, exact=True).click()


def open_status(page: Page) -> None:
    page.get_by_role("link", name="Settings").click()
    page.get_by_role("link", name="System status").click()


def share(page: Page) -> str:
    page.get_by_role("button", name="Share").click()
    expect(page.get_by_text("Link copied")).to_be_visible()
    return str(page.evaluate("(navigator.clipboard ?? window.clipboard).readText()"))


def fits(page: Page, width: int) -> bool:
    return page.evaluate("document.scrollingElement.scrollWidth") <= width


def list_cut_texts(elements: Locator) -> list[str]:
    """Return the texts in some elements that are wider than their box."""
    script = """(elements) => elements
        .flatMap((element) => [element, ...element.querySelectorAll("*")])
        .filter((box) => box.clientWidth > 0 && box.scrollWidth > box.clientWidth)
        .map((box) => box.textContent)"""
    return list(elements.evaluate_all(script))


def select(page, label, option):
    """Select an option by its text, once all are loaded. Long lists are not native."""
    control = page.get_by_role("combobox", name=label)
    # A dialog shows its control before it asks for the options.
    control.locator("option", has_text=option).or_(control.and_(page.locator("button"))).first.wait_for(
        state="attached"
    )
    wait_until_loaded(page)
    if control.evaluate("control => control.tagName") == "SELECT":
        control.select_option(label=option)
    else:
        control.click()
        page.get_by_role("option", name=option).click()


def figure(page, label):
    """Return a figure in the header of a trace."""
    return page.locator(f".trace-head dt:text-is('{label}') + dd")
