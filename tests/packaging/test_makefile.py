import os
import re
import subprocess

import pytest

from benchmarks.__main__ import find_benchmarks
from tests.packaging.conftest import ROOT
from tests.support.programs import MACHINE_PATH


def make(directory, *arguments, path=MACHINE_PATH):
    """Run `make` in a directory, without the variables of an outer `make`."""
    environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MAKELEVEL")}
    command = ["make", "--no-print-directory", "-C", directory, *arguments]
    return subprocess.run(command, env=environment | {"PATH": path}, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("program", "script", "message"),
    [
        ("cargo", "exit 127", "needs Rust 1.100, but 'cargo' is missing. Get it from https://rustup.rs/"),
        ("cargo", "echo cargo 1.99.0", "needs Rust 1.100, but 'cargo' is 1.99.0."),
        ("node", "echo v24.19.0", "needs Node.js 26, but 'node' is 24.19.0. Get it from https://nodejs.org/"),
        ("python", "echo Python 3.14.8", "needs Python 3.15, but 'python' is 3.14.8."),
    ],
)
def test_missing_toolchain_is_named_before_anything_is_installed(tmp_path, program, script, message):
    (tmp_path / program).write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / program).chmod(0o755)

    result = make(ROOT, "install", f"VENV={tmp_path}/venv", "PYTHON=python", path=f"{tmp_path}:{MACHINE_PATH}")

    assert result.returncode != 0
    assert message in result.stderr
    assert not (tmp_path / "venv").exists()


def listed_targets():
    """Return the targets that `make help` lists."""
    return set(re.findall(r"^  make (\S+)", make(ROOT, "help").stdout, re.MULTILINE))


def test_help_lists_all_targets():
    text = "".join(path.read_text() for path in [ROOT / "Makefile", *ROOT.glob("tools/make/*.mk")])
    assert listed_targets() == set(re.findall(r"^\.PHONY: ([\w-]+)$", text, re.MULTILINE))


def test_help_starts_with_the_common_targets():
    title, *lines = make(ROOT, "help").stdout.split("\n\n")[0].splitlines()
    assert title == "Common targets"
    assert [line.split()[1] for line in lines[:4]] == ["demo", "run", "install", "test"]


def plan_benchmark(*arguments):
    return make(ROOT, "--dry-run", "TOOLS=", "ARGS=--flag", *arguments)


@pytest.mark.parametrize(
    ("arguments", "command"),
    [
        ("bench", "ingest"),
        ("bench-metrics", "metrics"),
        ("bench-monitors", "monitors.agents"),
        ("bench-cluster RUN=kills", "cluster.kills"),
        ("bench-outage MINUTES=60", "outage --minutes 60"),
    ],
)
def test_bench_and_its_aliases_run_their_module(arguments, command):
    assert plan_benchmark(*arguments.split()).stdout.endswith(f" -m benchmarks {command} --flag\n")
    assert command.split()[0] in find_benchmarks()


def test_targets_in_readme_and_ci_exist():
    pattern = r"(?:`|^[ $]*)make ([a-z]+)(?=`|\s*(?:#|$))"
    readme_targets = re.findall(pattern, (ROOT / "README.md").read_text(), re.MULTILINE)
    assert {"demo", "test"} <= set(readme_targets) <= listed_targets()
    ci_targets = re.findall(
        r"(?:^ *run|for target in)((?: [a-z][a-z-]*)+)", (ROOT / ".ci/run").read_text(), re.MULTILINE
    )
    expected = {"check", "test", "test-enumerating", "test-changed", "test-scheduled"}
    assert expected <= set(" ".join(ci_targets).split()) - {"install-tools"} <= listed_targets()
    checks = re.search(r"^check:(.*)##", (ROOT / "Makefile").read_text(), re.MULTILINE)[1]
    assert {"docs", "lint", "pins", "types"} <= set(checks.split())
