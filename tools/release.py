"""`make release VERSION=X.Y.Z`: set the version, date the changelog, record the interface, commit and tag.

It runs in the root of a checkout, and pushes nothing. See docs/internals/releasing.md.
"""

import argparse
import re
import signal
import subprocess
import sys
import tomllib
from datetime import UTC, date, datetime
from pathlib import Path

# The texts that contain the version, at {}. The number alone could also be that of a dependency or an earlier release.
VERSION_TEMPLATES = {
    "agent/pyproject.toml": ('\nversion = "{}"', '"spanhouse-instrumentation=={}"'),
    "agent/spanhouse_agent/__init__.py": ('__version__ = "{}"',),
    "client/pyproject.toml": ('\nversion = "{}"',),
    "deploy/Containerfile": ("spanhouse:{}",),
    "deploy/README.md": ("spanhouse:{}",),
    "deploy/compose.yaml": ("spanhouse:{}",),
    "deploy/failover/compose.yaml": ("spanhouse:{}",),
    "deploy/helm/Chart.yaml": ("\nversion: {}", "\nappVersion: {}"),
    "deploy/kubernetes/base/kustomization.yaml": ("newTag: {}",),
    "deploy/kubernetes/overlays/cluster/kustomization.yaml": ("newTag: {}",),
    "deploy/kubernetes/overlays/node-agents/kustomization.yaml": ("newTag: {}",),
    "docs/reference/api-examples.json": (r"\"version\": \"{}\"",),
    "instrumentation/pyproject.toml": ('\nversion = "{}"',),
    "native/Cargo.lock": ('name = "spanhouse-native"\nversion = "{}"',),
    "native/Cargo.toml": ('name = "spanhouse-native"\nversion = "{}"',),
    "native/pyproject.toml": ('\nversion = "{}"',),
    "pyproject.toml": ('\nversion = "{}"',),
}
CHANGELOG = "CHANGELOG.md"
INTERFACE = "tests/compatibility/interface.json"

# No suffixes: Python and Cargo spell them differently, and the server compares its version with the native module's.
_VERSION = re.compile(r"(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)")
_HEADING = re.compile(r"^## .*$", re.MULTILINE)


class ReleaseError(Exception):
    """A reason why the release cannot be made."""


def release(root: Path, version: str, today: date) -> None:
    """Commit and tag a release. If a step fails, leave the checkout as it was."""
    tag = f"v{version}"
    current_version = read_version(root)
    if parse_version(version) <= parse_version(current_version):
        raise ReleaseError(f"{version} is not higher than the current version {current_version}")
    if _run(root, "git", "tag", "--list", tag):
        raise ReleaseError(f"the tag {tag} already exists")
    head = _read_clean_head(root)

    files = replace_versions(root, version)
    files[CHANGELOG] = date_changelog((root / CHANGELOG).read_text("utf-8"), version, today)
    print("Starting a server to record the interface", flush=True)
    files[INTERFACE] = _run(root, sys.executable, "-m", "tests.compatibility.interface")

    # Recording takes a while, and the new texts would overwrite the edits of that time.
    if _read_clean_head(root) != head:
        raise ReleaseError("HEAD has changed while the interface was recorded")
    _commit_and_tag(root, files, version, head)


def read_version(root: Path) -> str:
    project = tomllib.loads((root / "pyproject.toml").read_text("utf-8"))["project"]
    return str(project["version"])


def parse_version(version: str) -> tuple[int, ...]:
    match = _VERSION.fullmatch(version)
    if not match:
        raise ReleaseError(f"{version!r} is not a version of three numbers; use for example VERSION=1.12.0")
    return tuple(map(int, match.groups()))


def replace_versions(root: Path, version: str) -> dict[str, str]:
    """Return the new text of each file that has the version, by its path."""
    current_version = read_version(root)
    files = {}
    for path, templates in VERSION_TEMPLATES.items():
        text = (root / path).read_text("utf-8")
        for template in templates:
            expected = template.format(current_version)
            text, count = re.subn(re.escape(expected) + r"(?![0-9])", template.format(version), text)
            if not count:
                raise ReleaseError(f"{path} lacks {expected.strip()!r}; correct it, or the table in tools/release.py")
        files[path] = text
    return files


def date_changelog(text: str, version: str, today: date) -> str:
    """Return the changelog with the version and date as the heading of its unreleased section."""
    heading = _HEADING.search(text)
    if not heading or heading[0] not in ("## Unreleased", f"## {version} (unreleased)"):
        raise ReleaseError(f'the first section of {CHANGELOG} must be "## Unreleased"')
    introduction = text[: heading.start()]
    remainder = text[heading.end() :]
    changes = _HEADING.split(remainder)[0]
    if not changes.strip():
        raise ReleaseError(f"the unreleased section of {CHANGELOG} is empty")
    return f"{introduction}## {version} ({today.isoformat()}){remainder}"


def _read_clean_head(root: Path) -> str:
    # Untracked files count, because they can add to the recorded interface without being in the release.
    if changes := _run(root, "git", "status", "--porcelain", "--untracked-files=normal"):
        raise ReleaseError(f"the checkout has uncommitted changes; commit or remove them:\n{changes.rstrip()}")
    return _run(root, "git", "rev-parse", "HEAD").strip()


def _commit_and_tag(root: Path, files: dict[str, str], version: str, head: str) -> None:
    tag = f"v{version}"
    originals = {path: (root / path).read_bytes() for path in files}
    try:
        for path, text in files.items():
            (root / path).write_text(text, "utf-8")
        _run(root, "git", "add", "--", *files)
        _run(root, "git", "commit", f"--message=Release {version}")
        _run(root, "git", "tag", "--annotate", f"--message=Spanhouse {version}", tag)
    except BaseException:
        # The files are restored without git, which may be what fails.
        for path, content in originals.items():
            (root / path).write_bytes(content)
        # An interruption can arrive after git has written the tag.
        if _run(root, "git", "tag", "--list", "--points-at=HEAD", tag):
            _run(root, "git", "tag", "--delete", tag)
        _run(root, "git", "reset", "--quiet", head)
        raise


def _run(root: Path, *command: str) -> str:
    result = subprocess.run(command, cwd=root, capture_output=True, encoding="utf-8")
    if result.returncode:
        raise ReleaseError(f"`{' '.join(command)}` ended with exit code {result.returncode}\n{result.stderr.strip()}")
    return result.stdout


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tools.release", description=__doc__)
    parser.add_argument("version", help="the new version, as X.Y.Z")
    version = parser.parse_args().version
    # These signals undo the changes, as Ctrl-C does.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        release(Path.cwd(), version, datetime.now(UTC).date())
    except (ReleaseError, OSError) as error:
        sys.exit(f"cannot release: {error}")
    except KeyboardInterrupt:
        sys.exit("cannot release: interrupted")
    print(f"Committed and tagged v{version}. To publish it: git push --atomic origin HEAD v{version}")


if __name__ == "__main__":
    main()
