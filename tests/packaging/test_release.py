"""`make release`, with real git in a copy of the files that it changes."""

import json
import os
import re
import shutil
import subprocess
import sys
from datetime import date

import pytest

from tests.packaging.conftest import ROOT
from tests.support.programs import MACHINE_PATH, require_program, skip_or_fail
from tools.release import VERSION_TEMPLATES, ReleaseError, date_changelog, parse_version, read_version, replace_versions

CURRENT = read_version(ROOT)
NEXT = "99.10.0"
TODAY = date(2030, 2, 3)
CHANGELOG = "# Changelog\n\n## Unreleased\n\n- Größe.\n\n## 0.1.0 (2026-12-27)\n\n- Traces.\n"
RECORDER = "tests/compatibility/interface.py"
RECORD = "tests/compatibility/interface.json"
# These have the versions of measurements, dependencies and test data, which may equal the current one.
OTHER_VERSIONS = ("benchmarks/results", "constraints*", "*/package*.json", "native/Cargo.lock", "tests", "*.test.ts*")


def git(root, *arguments):
    command = [require_program("git"), "-c", "safe.directory=*", *arguments]
    return subprocess.run(command, cwd=root, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def commit(root, path, text):
    (root / path).write_text(text, "utf-8")
    git(root, "add", ".")
    git(root, "commit", "--message=Change a file")


def add_hook(root, name, script):
    hook = root / ".git/hooks" / name
    hook.parent.mkdir(exist_ok=True)
    hook.write_text(f"#!/bin/sh\n{script}\n")
    hook.chmod(0o755)


def run_release(root, version=NEXT):
    command = [sys.executable, "-m", "tools.release", version]
    return subprocess.run(command, cwd=root, env=os.environ | {"PATH": MACHINE_PATH}, capture_output=True, text=True)


def read_state(root):
    return git(root, "show-ref", "--head"), git(root, "status", "--porcelain"), git(root, "diff", "HEAD")


def assert_fails_without_changes(root, message, version=NEXT):
    state = read_state(root)
    result = run_release(root, version)

    assert result.returncode == 1
    assert result.stderr.startswith("cannot release: ")
    assert message in result.stderr
    assert read_state(root) == state


@pytest.fixture
def files(tmp_path):
    for path in (*VERSION_TEMPLATES, RECORDER, RECORD, "tools/release.py", ".gitignore"):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / path, tmp_path / path)
    (tmp_path / "CHANGELOG.md").write_text(CHANGELOG, "utf-8")
    return tmp_path


@pytest.fixture
def checkout(files, monkeypatch):
    """Return a repository whose recorder starts no server."""
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("GIT_CONFIG_SYSTEM", os.devnull)
    git(files, "init", "--initial-branch=main")
    git(files, "config", "user.name", "test")
    git(files, "config", "user.email", "test@example.org")
    commit(files, RECORDER, "print('{}')")
    return files


def test_no_tracked_file_keeps_the_version():
    if not (ROOT / ".git").exists():
        skip_or_fail("this is not a git checkout")
    # A value follows punctuation. Prose such as "measured with 0.1.0" stays true after a release.
    value = re.compile(rf"""(?:[:=] ?|["'@/-])v?{re.escape(CURRENT)}(?!\.?\d)""")
    exclusions = [f":!{path}" for path in OTHER_VERSIONS]
    paths = git(ROOT, "grep", "-I", "--files-with-matches", "--fixed-strings", CURRENT, "--", *exclusions).splitlines()
    texts = {path: (ROOT / path).read_text("utf-8") for path in paths}
    new_texts = texts | replace_versions(ROOT, NEXT)

    assert value.search(texts["deploy/helm/Chart.yaml"])
    assert [path for path in paths if value.search(new_texts[path])] == []


def test_other_crate_keeps_an_equal_version(files):
    lock = '[[package]]\nname = "other"\nversion = "{}"\n\n[[package]]\nname = "spanhouse-native"\nversion = "{}"\n'
    (files / "native/Cargo.lock").write_text(lock.format(CURRENT, CURRENT))

    assert replace_versions(files, NEXT)["native/Cargo.lock"] == lock.format(CURRENT, NEXT)


def test_versions_are_compared_as_numbers():
    assert parse_version("0.9.1") < parse_version("0.10.0")


@pytest.mark.parametrize("version", ["", "1.2", "v1.2.3", "1.02.3", "1.2.3rc1", "1.2.3.4", "1.2.3\n"])
def test_version_needs_three_numbers(version):
    with pytest.raises(ReleaseError, match="three numbers"):
        parse_version(version)


@pytest.mark.parametrize("heading", ["Unreleased", f"{NEXT} (unreleased)"])
def test_only_the_heading_of_the_changelog_changes(heading):
    dated = date_changelog(CHANGELOG.replace("Unreleased", heading), NEXT, TODAY)

    assert dated == CHANGELOG.replace("Unreleased", f"{NEXT} (2030-02-03)")


@pytest.mark.parametrize("text", ["", "## 7.0.0 (unreleased)\n- Logs.", "## Unreleased\n\n## 0.1.0\n- Logs."])
def test_changelog_needs_changes_for_this_version(text):
    with pytest.raises(ReleaseError, match="CHANGELOG"):
        date_changelog(text, NEXT, TODAY)


@pytest.mark.slow
def test_release_is_one_commit_with_an_annotated_tag(checkout):
    shutil.copytree(ROOT / "tests/support", checkout / "tests/support")
    shutil.copytree(ROOT / "docs", checkout / "docs", dirs_exist_ok=True)
    (checkout / RECORD).write_text("{}")
    commit(checkout, RECORDER, (ROOT / RECORDER).read_text("utf-8"))

    result = run_release(checkout)

    assert result.returncode == 0, result.stderr
    assert git(checkout, "status", "--porcelain") == ""
    assert git(checkout, "describe", "--exact-match") == f"v{NEXT}"  # ignores tags without annotation
    assert set(git(checkout, "diff", "--name-only", "HEAD~").split()) == {*VERSION_TEMPLATES, "CHANGELOG.md", RECORD}
    assert read_version(checkout) == NEXT
    assert f"\n## {NEXT} (20" in (checkout / "CHANGELOG.md").read_text("utf-8")
    record = json.loads((checkout / RECORD).read_text())
    assert "GET /api/v1/services" in record["routes"]
    assert "spanhouse_client.expect_latency(below)" in record["python"]
    assert "spanhouse_client.Trace.has_shape" not in record["python"]  # the manual does not show it


@pytest.mark.slow
def test_unusable_version_is_refused(checkout):
    git(checkout, "tag", f"v{NEXT}")

    assert_fails_without_changes(checkout, "already exists")
    assert_fails_without_changes(checkout, "three numbers", version="")
    assert_fails_without_changes(checkout, "not higher", version=CURRENT)
    assert_fails_without_changes(checkout, "not higher", version="0.0.9")


@pytest.mark.slow
@pytest.mark.parametrize("path", ["deploy/README.md", "untracked.py"])
def test_uncommitted_change_is_refused(checkout, path):
    (checkout / path).write_text("draft")

    assert_fails_without_changes(checkout, "uncommitted changes")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "text", "message"),
    [
        ("CHANGELOG.md", "## 0.1.0 (2026-12-27)\n- Traces.", "## Unreleased"),
        ("deploy/compose.yaml", f"image: spanhouse:{CURRENT}1", "deploy/compose.yaml lacks"),
        (RECORDER, "raise SystemExit('no server')", "no server"),
    ],
    ids=["changelog", "version", "recorder"],
)
def test_unusable_file_is_refused(checkout, path, text, message):
    commit(checkout, path, text)

    assert_fails_without_changes(checkout, message)


@pytest.mark.slow
def test_edit_during_the_recording_is_not_overwritten(checkout):
    commit(checkout, RECORDER, "import pathlib; pathlib.Path('CHANGELOG.md').write_text('draft')")

    assert "uncommitted changes" in run_release(checkout).stderr
    assert (checkout / "CHANGELOG.md").read_text() == "draft"


@pytest.mark.slow
def test_failed_commit_is_undone(checkout):
    add_hook(checkout, "pre-commit", "echo not today; exit 1")

    assert_fails_without_changes(checkout, "not today")


@pytest.mark.slow
def test_failed_tag_undoes_the_commit(checkout):
    git(checkout, "config", "tag.gpgSign", "true")
    git(checkout, "config", "gpg.program", "false")

    assert_fails_without_changes(checkout, "git tag")


@pytest.mark.slow
def test_interruption_undoes_the_commit(checkout):
    commit(checkout, RECORDER, "import os, pathlib; pathlib.Path('.git/pid').write_text(str(os.getppid()))")
    add_hook(checkout, "post-commit", 'kill "$(cat .git/pid)"')

    assert_fails_without_changes(checkout, "interrupted")
