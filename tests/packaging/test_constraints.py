import re
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[2]
PYTHON = (ROOT / ".python-version").read_text().strip()
AGENT, SERVER, CLUSTER, BUILD, EVERYTHING = FILES = [
    "constraints-agent.txt",
    "constraints.txt",
    "constraints-cluster.txt",
    "constraints/build.txt",
    "constraints/dev.txt",
]
# The files that contain the dependencies of these tables. Other tables are for the demo shop and tools.
FILES_BY_TABLE = {
    "agent": [AGENT, EVERYTHING],
    "server": [SERVER, EVERYTHING],
    "build": [BUILD, EVERYTHING],
    "build-system": [BUILD, EVERYTHING],
}


def read_pins(file):
    """Return each requirement of a constraints file with its hashes."""
    text = (ROOT / file).read_text().replace("\\\n", " ")
    lines = [line for line in text.splitlines() if line.strip() and not line.startswith("#")]
    return [(Requirement(line.split(" --hash=")[0]), re.findall(r"--hash=(\S+)", line)) for line in lines]


def pinned_versions(file, python):
    """Return the version of each distribution for a Python version on Linux."""
    environment = {"python_version": python, "python_full_version": f"{python}.0", "sys_platform": "linux"}
    requirements = [pin for pin, _ in read_pins(file) if pin.marker is None or pin.marker.evaluate(environment)]
    versions = {canonicalize_name(pin.name): str(pin.specifier).removeprefix("==") for pin in requirements}
    assert len(versions) == len(requirements), "a distribution is pinned twice for the same interpreter"
    return versions


def direct_dependencies():
    """Return the direct dependencies of all distributions by table."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    instrumentation = tomllib.loads((ROOT / "instrumentation/pyproject.toml").read_text())
    agent = tomllib.loads((ROOT / "agent/pyproject.toml").read_text())["project"]
    agent_entries = [*agent["dependencies"], *agent["optional-dependencies"]["kafka"]]
    tables = {
        "agent": [entry for entry in agent_entries if not entry.startswith("spanhouse-")],
        "instrumentation": instrumentation["project"]["dependencies"],
        "server": project["project"]["dependencies"],
        "build-system": project["build-system"]["requires"],
        **project["project"]["optional-dependencies"],
        **project["dependency-groups"],
    }
    return {name: [Requirement(entry) for entry in table if isinstance(entry, str)] for name, table in tables.items()}


@pytest.mark.slow
@pytest.mark.parametrize("file", FILES)
def test_files_contain_no_registry(file):
    text = (ROOT / file).read_text()
    assert re.findall(r"\S*(?:://|--index|--extra-index|--find-links|--trusted-host)\S*", text) == []


@pytest.mark.parametrize("file", [AGENT, SERVER, CLUSTER, BUILD])
def test_versions_are_exact_with_sha256_hashes(file):
    invalid_pins = [
        str(pin)
        for pin, hashes in read_pins(file)
        if not re.fullmatch(r"==[^*,]+", str(pin.specifier))
        or not hashes
        or not all(re.fullmatch("sha256:[0-9a-f]{64}", digest) for digest in hashes)
    ]
    assert invalid_pins == []


@pytest.mark.slow
def test_direct_dependencies_are_pinned_in_their_range():
    available = {file: pinned_versions(file, PYTHON) for file in FILES}
    errors = [
        f"{requirement} ({table}) against {available[file].get(canonicalize_name(requirement.name))} in {file}"
        for table, requirements in direct_dependencies().items()
        for requirement in requirements
        if requirement.marker is None or requirement.marker.evaluate({"python_version": PYTHON})
        for file in FILES_BY_TABLE.get(table, [EVERYTHING])
        if not requirement.specifier.contains(available[file].get(canonicalize_name(requirement.name), "0"))
    ]
    assert errors == []


@pytest.mark.slow
@pytest.mark.parametrize("file", [AGENT, SERVER, CLUSTER, BUILD])
def test_shipped_versions_are_tested_versions(file):
    assert pinned_versions(file, PYTHON).items() <= pinned_versions(EVERYTHING, PYTHON).items()


def test_cluster_installation_only_lacks_the_embedded_engine():
    assert pinned_versions(SERVER, PYTHON).keys() - pinned_versions(CLUSTER, PYTHON).keys() == {"chdb", "chdb-core"}


def test_crates_are_documented():
    crates = tomllib.loads((ROOT / "native/Cargo.toml").read_text())["dependencies"]
    section = (ROOT / "docs/dependencies.md").read_text().split("## Native module")[1].split("\n## ")[0]
    assert re.findall(r"^\| `([^`]+)` \|", section, re.MULTILINE) == sorted(crates)


@pytest.mark.parametrize(
    ("heading", "tables"),
    [("Server", ["server", "noise"]), ("Instrumentation", ["instrumentation"]), ("Agent", ["agent"])],
)
def test_dependencies_of_each_distribution_are_documented(heading, tables):
    section = (ROOT / "docs/dependencies.md").read_text().split(f"## {heading}")[1].split("\n## ")[0]
    names = {canonicalize_name(requirement.name) for table in tables for requirement in direct_dependencies()[table]}
    assert set(re.findall(r"^\| `([^`]+)` \|", section, re.MULTILINE)) == names
