"""No guide or message installs our packages by their names, which anybody can take in a package index."""

import re

from tests.packaging.conftest import ROOT

SOURCES = ["*.md", "*/*.md", "docs/*/*.md", "*/spanhouse_*/**/*.py", "ui/src/**/*.ts*", "deploy/Containerfile"]
INSTALLATION_BY_NAME = re.compile(
    r"""(?:pip3? install|pipx \w+|uvx|uv (?:add|tool \w+))(?: [^\s`]+)*? ['"]?spanhouse[\w\[\],-]*+(?! @)"""
)


def test_no_command_installs_a_package_by_name():
    paths = [path for pattern in SOURCES for path in ROOT.glob(pattern)]
    assert ROOT / "docs/guides/agent.md" in paths
    assert [match for path in paths for match in INSTALLATION_BY_NAME.findall(path.read_text("utf-8"))] == []
