from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Page, expect

RULES = {"runOnly": ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]}


def violations(page: Page) -> list[str]:
    """Return the findings of axe by theme."""
    findings = []
    for theme in ("light", "dark"):
        page.emulate_media(color_scheme="dark" if theme == "dark" else "light")
        for violation in Axe().run(page, options={**RULES, "resultTypes": ["violations"]}).response["violations"]:
            node = violation["nodes"][0]
            findings.append(f"{theme}: {violation['id']}: {node['html'][:200]} {node['failureSummary'][:300]}")
    return findings


def share(page: Page) -> str:
    page.get_by_role("button", name="Share").click()
    expect(page.get_by_role("button", name="Copied")).to_be_focused()
    return str(page.evaluate("(navigator.clipboard ?? window.clipboard).readText()"))


def fits(page: Page, width: int) -> bool:
    return page.evaluate("document.scrollingElement.scrollWidth") <= width
