import os
import re
import shutil
import subprocess
import sys

import pytest

from benchmarks.__main__ import find_benchmarks
from tests.packaging.conftest import ROOT


def make(directory, *arguments, path=None):
    """Run `make` in a directory, without the variables of an outer `make`."""
    outer = {"MAKEFLAGS", "MAKELEVEL", "NATIVE_BUILD", "NATIVE_DOWNLOAD", "PYTHON"}
    environment = {name: value for name, value in os.environ.items() if name not in outer}
    if path is not None:
        environment["PATH"] = path
    command = ["make", "--no-print-directory", "-C", f"{directory}", *arguments]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


def write_script(path, body):
    """Write an executable shell script."""
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


@pytest.fixture
def checkout(tmp_path):
    """Return a directory with the files that `make install` reads."""
    (tmp_path / "agent").mkdir()
    (tmp_path / "constraints").mkdir()
    (tmp_path / "instrumentation").mkdir()
    for name in (
        "Makefile",
        "pyproject.toml",
        "constraints/dev.txt",
        "constraints/demo.txt",
        "agent/pyproject.toml",
        "instrumentation/pyproject.toml",
    ):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "choice.mk").write_text("include Makefile\nchoice:\n\t@echo $(PYTHON)\n")
    return tmp_path


@pytest.fixture
def programs(tmp_path):
    """Return a directory for PATH with the tools of the Makefile, but without Python."""
    directory = tmp_path / "bin"
    directory.mkdir()
    for name in ("make", "sh", "awk"):
        program = shutil.which(name)
        assert program is not None
        (directory / name).symlink_to(program)
    return directory


@pytest.mark.slow
def test_newest_working_python_is_selected(checkout, programs):
    write_script(programs / "python3.13", "echo 'command not found' >&2; exit 127")
    write_script(programs / "python3.12", f'exec {sys.executable} "$@"')
    write_script(programs / "python3.11", f'exec {sys.executable} "$@"')
    assert make(checkout, "--file=choice.mk", "choice", path=f"{programs}").stdout == "python3.12\n"


@pytest.mark.slow
def test_python3_is_used_without_versioned_names(checkout, programs):
    write_script(programs / "python3", f'exec {sys.executable} "$@"')
    assert make(checkout, "--file=choice.mk", "choice", path=f"{programs}").stdout == "python3\n"


def test_missing_python_is_reported(checkout, programs):
    write_script(programs / "python3", "exit 1")
    result = make(checkout, "install", path=f"{programs}")
    assert result.returncode != 0
    assert "Spanhouse needs Python 3.11 or newer" in result.stderr
    assert "make PYTHON=" in result.stderr


def test_unsuitable_python_variable_is_reported(checkout):
    result = make(checkout, "install", "PYTHON=/nowhere/python")
    assert result.returncode != 0
    assert "'/nowhere/python'" in result.stderr


@pytest.mark.parametrize(("failing_command", "last_python"), [("none", "managed"), ("python", None)])
def test_newer_python_is_replaced_through_uv(checkout, programs, failing_command, last_python):
    for name in ("cp", "mkdir", "rm", "touch"):
        (programs / name).symlink_to(shutil.which(name))
    write_script(checkout / "uv", f"case $1 in {failing_command}) exit 1;; esac; echo {programs}/managed")
    create_venv = 'mkdir -p .venv/bin; cp uv .venv/bin; cp "$0" .venv/bin/python; echo "${0##*/}" >creator'
    for name in ("python3", "managed"):
        write_script(programs / name, f'case "$2" in *abiflags*) exit 1;; venv) {create_venv};; esac')

    result = make(checkout, ".venv/bin/uv", path=f"{programs}")

    if last_python:
        assert (result.returncode, (checkout / "creator").read_text().strip()) == (0, last_python)
    else:
        assert result.returncode != 0
        assert "uv python install 3.14" in result.stderr
        assert not (checkout / ".venv/bin/uv").exists()


def test_install_is_repeated_only_after_changes(checkout):
    (checkout / ".venv/bin").mkdir(parents=True)
    for stamp in ("bin/uv", ".installed"):
        (checkout / ".venv" / stamp).touch()
    assert make(checkout, "--question", "install").returncode == 0
    newer = (checkout / ".venv/.installed").stat().st_mtime + 1
    os.utime(checkout / "constraints/dev.txt", (newer, newer))
    assert make(checkout, "--question", "install").returncode == 1


@pytest.fixture
def make_with_crate(checkout, programs):
    """Return a function that runs `make` with a crate and without cargo. uv and Python only record their calls."""
    for name in ("mkdir", "rm", "touch"):
        (programs / name).symlink_to(shutil.which(name))
    (checkout / "native/src").mkdir(parents=True)
    (checkout / "native/src/lib.rs").touch()
    (checkout / ".venv/bin").mkdir(parents=True)
    write_script(checkout / ".venv/bin/uv", 'echo "$*" >>calls; case "$*" in *.whl) touch module;; esac')
    build = 'echo "build with download $NATIVE_DOWNLOAD" >>../calls; cargo build'
    write_script(checkout / ".venv/bin/python", f'case "$2" in *build_wheel*) {build};; *) [ -e module ];; esac')

    def run(*arguments):
        (checkout / "calls").write_text("")
        return make(checkout, *arguments, path=f"{programs}"), (checkout / "calls").read_text()

    return run


@pytest.mark.slow
@pytest.mark.parametrize("target", ["install", "run"])
def test_install_and_run_download_a_compiler_also_after_the_demo(make_with_crate, target):
    make_with_crate("demo")
    assert "build with download on" in make_with_crate(target)[1]


@pytest.mark.slow
@pytest.mark.parametrize("target", ["demo", "test"])
def test_demo_and_test_download_no_compiler_even_if_cargo_is_too_old(make_with_crate, programs, target):
    write_script(programs / "cargo", '[ "$1" = --version ]')
    assert "build with download off" in make_with_crate(target)[1]


@pytest.mark.slow
def test_missing_cargo_is_reported_in_one_line(make_with_crate):
    result, calls = make_with_crate("install", "NATIVE_DOWNLOAD=off")
    assert result.returncode == 0
    assert "--editable ." in calls
    (progress,) = result.stdout.splitlines()
    assert progress.startswith("Installing Spanhouse")
    (line,) = result.stderr.splitlines()
    assert "reduced mode. For full speed, run make install" in line
    assert make_with_crate("install", "NATIVE_BUILD=required")[0].returncode != 0


@pytest.mark.slow
def test_native_module_is_built_when_cargo_appears_and_after_changes(make_with_crate, checkout, programs):
    make_with_crate("install")
    write_script(programs / "cargo", "exit 0")
    result, calls = make_with_crate("install")
    assert (result.returncode, result.stderr) == (0, "")
    assert "--reinstall .venv/native/" in calls
    assert make_with_crate("install")[1] == ""
    newer = (checkout / ".venv/.installed").stat().st_mtime + 1
    os.utime(checkout / "native/src/lib.rs", (newer, newer))
    _, calls = make_with_crate("install")
    assert "--reinstall .venv/native/" in calls
    assert "--editable" not in calls


@pytest.mark.slow
def test_removed_native_module_is_installed_again(make_with_crate, checkout, programs):
    write_script(programs / "cargo", "exit 0")
    make_with_crate("install")
    (checkout / "module").unlink()
    assert "--reinstall .venv/native/" in make_with_crate("install")[1]


@pytest.mark.slow
def test_failed_native_build_stops_the_installation_only_if_it_is_required(make_with_crate, programs):
    write_script(programs / "cargo", '[ "$1" = --version ] || { echo "linker not found" >&2; exit 1; }')
    result, calls = make_with_crate("install")
    assert result.returncode == 0
    assert "linker not found" in result.stderr
    assert "correct the error above" in result.stderr
    assert "pip uninstall" in calls
    assert "build with" not in make_with_crate(".venv/.tools")[1]
    assert make_with_crate("install", "NATIVE_BUILD=required")[0].returncode != 0


def listed_targets():
    """Return the targets that `make help` lists."""
    return set(re.findall(r"^  make (\S+)", make(ROOT, "help").stdout, re.MULTILINE))


def test_help_lists_all_targets():
    phony = re.findall(r"^\.PHONY: ([\w-]+)$", (ROOT / "Makefile").read_text(), re.MULTILINE)
    assert listed_targets() == set(phony)


def plan_benchmark(*arguments):
    return make(ROOT, "--dry-run", "--old-file=.venv/.tools", "PYTHON=unused", "ARGS=--flag", *arguments)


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
    ci_targets = re.findall(r"^ *run((?: [a-z][a-z-]*)+)", (ROOT / ".ci/run").read_text(), re.MULTILINE)
    assert {"check", "test", "test-scheduled"} <= set(" ".join(ci_targets).split()) <= listed_targets()
    checks = re.search(r"^check:(.*)##", (ROOT / "Makefile").read_text(), re.MULTILINE)[1]
    assert {"docs", "lint", "pins", "types"} <= set(checks.split())
