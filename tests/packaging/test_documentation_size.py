"""The manual and the changelog stay short enough to read. Words are counted as `wc -w` counts them."""

from tests.packaging.conftest import ROOT


def test_manual_has_at_most_115000_words():
    words = sum(len(page.read_text("utf-8").split()) for page in (ROOT / "docs").rglob("*.md"))
    assert 0 < words <= 115_000


def test_each_release_in_the_changelog_has_at_most_1000_words():
    _, *releases = (ROOT / "CHANGELOG.md").read_text("utf-8").split("\n## ")
    words_by_release = {release.splitlines()[0]: len(release.split()) for release in releases}
    assert max(words_by_release.values()) <= 1_000, words_by_release
