"""References to the manual in messages, comments, deploy files and the web UI. `make docs` checks its own links."""

import functools
import os
import re
from collections import Counter
from pathlib import Path

import pytest
from spanhouse_query.http_api.tags import TAGS

from tests.packaging.conftest import ROOT

DOCS = ROOT / "docs"
API_PAGES = {DOCS / f"reference/api/{tag.lower().replace(' ', '-')}.md" for tag in TAGS}
BUILD_OUTPUT = {"build", "dist", "htmlcov", "native/target", "query/spanhouse_query/static"}
# A path from the root of the repository, or one that climbs to it. Paths within URLs belong to other projects.
REFERENCE = re.compile(r"(?<![\w/.-])(?:\.\./)*((?:docs/[\w/.-]*\w|\w+/README\.md)(?:#[\w-]+)?)")


def source_files():
    for directory, children, names in os.walk(ROOT):
        children[:] = [
            name
            for name in children
            if not re.fullmatch(r"\.(?!ci$).*|node_modules|__pycache__", name)
            and str(Path(directory, name).relative_to(ROOT)) not in BUILD_OUTPUT
        ]
        yield from (Path(directory, name) for name in names)


FILES = sorted(source_files())
PAGES = [path for path in FILES if path.suffix == ".md"]


def prose(page):
    return re.sub(r"```.*?```", "", page.read_text("utf-8"), flags=re.DOTALL)


@functools.cache
def anchors(page):
    """Return the anchors that GitHub creates for the headings of a page. It numbers repeated ones."""
    titles = re.findall(r"^#+ (.+)$", prose(page), re.MULTILINE)
    counts = Counter(re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles)
    return {f"{anchor}-{number}" if number else anchor for anchor, count in counts.items() for number in range(count)}


def links(page):
    """Return the relative links and images of a page."""
    targets = re.findall(r'(?:\]\(|(?:src|srcset|href)=")([^)"\s]+)', prose(page))
    return [target for target in targets if not re.match(r"https?:", target)]


def linked_files(page):
    return {(page.parent / link.partition("#")[0]).resolve() for link in links(page)}


def exists(link):
    path, _, anchor = link.partition("#")
    if re.fullmatch(r"docs/adr/\d+", path):
        return any(ROOT.glob(f"{path}-*.md"))
    target = ROOT / path
    if target in {*API_PAGES, DOCS / "reference/api"}:
        return not anchor
    return target.exists() and (not anchor or anchor in anchors(target))


@pytest.mark.slow
def test_references_in_all_files_lead_to_existing_files_and_headings():
    references = [
        (str(path.relative_to(ROOT)), reference)
        for path in FILES
        for line in path.read_text("utf-8", errors="replace").splitlines()
        if "docs/" in line or "README" in line
        for reference in REFERENCE.findall(line)
    ]
    assert {"alerting", "deploy", "native", "ui"} <= {path.partition("/")[0] for path, _ in references}
    assert [(path, reference) for path, reference in references if not exists(reference)] == []


@pytest.mark.slow
def test_index_lists_every_page():
    index, decisions = DOCS / "README.md", set(DOCS.glob("adr/*.md"))
    assert linked_files(DOCS / "reference/api.md") >= API_PAGES
    assert set(DOCS.rglob("*.md")) - decisions - linked_files(index) == {index}
    assert decisions <= linked_files(DOCS / "internals/architecture.md")


@pytest.mark.slow
def test_every_image_is_shown():
    assert set(DOCS.glob("images/*")).difference(*map(linked_files, PAGES)) == set()


@pytest.mark.slow
def test_no_two_pages_share_a_title():
    headings = [page.read_text("utf-8").partition("\n")[0] for page in DOCS.rglob("*.md")]
    labels = re.findall(r"^- \[(.*?)\]", (DOCS / "README.md").read_text("utf-8"), re.MULTILINE)
    for titles in (headings, labels):
        assert len(titles) > 50
        assert [title for title in titles if titles.count(title) > 1] == []
