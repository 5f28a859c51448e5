import os
import re
import shutil
import subprocess
import sys

import pytest

from benchmarks.__main__ import find_benchmarks
from tests.packaging.conftest import ROOT
from tools import install


def make(directory, *arguments, path=None):
    """Run `make` in a directory, without the variables of an outer `make`."""
    outer = {"MAKEFLAGS", "MAKELEVEL", "NATIVE_BUILD", "NATIVE_DOWNLOAD", "PYTHON"}
    environment = {name: value for name, value in os.environ.items() if name not in outer}
    if path is not None:
        environment["PATH"] = path
    command = ["make", "--no-print-directory", "-C", f"{directory}", *arguments]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False, start_new_session=True)


def write_script(path, body):
    """Write an executable shell script."""
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


@pytest.fixture
def checkout(tmp_path):
    """Return a directory with the files that `make install` reads."""
    for name in ("constraints", "tools"):
        shutil.copytree(ROOT / name, tmp_path / name)
    for name in ("Makefile", "pyproject.toml"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "choice.mk").write_text("include Makefile\nchoice:\n\t@echo $(USABLE_PYTHON)\n")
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
def test_broken_python_is_passed_over(checkout, programs):
    write_script(programs / "python3.14", "echo 'command not found' >&2; exit 127")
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
    assert "The installation needs Python 3.11 or newer" in result.stderr
    assert "make PYTHON=" in result.stderr


def test_unsuitable_python_variable_is_reported(checkout):
    result = make(checkout, "install", "PYTHON=/nowhere/python")
    assert result.returncode != 0
    assert '"/nowhere/python"' in result.stderr


@pytest.mark.parametrize("is_available", [True, False])
def test_unsupported_python_is_replaced_through_uv(checkout, programs, monkeypatch, is_available):
    write_script(checkout / "uv", f"echo {programs}/managed" if is_available else "echo 'no network'; exit 1")
    create_venv = 'mkdir -p .venv/bin; cp uv .venv/bin; cp "$0" .venv/bin/python; echo "${0##*/}" >creator'
    for name, status in (("python3", 1), ("managed", 0)):
        write_script(programs / name, f'case "$2" in venv) {create_venv};; *abiflags*) exit {status};; esac')
    monkeypatch.chdir(checkout)
    monkeypatch.setattr(sys, "executable", f"{programs}/python3")
    environment = install.Environment(checkout / ".venv")

    if is_available:
        install.create_environment(environment)
        assert (checkout / "creator").read_text() == "managed\n"
    else:
        for _ in range(2):  # the unfinished environment does not count
            with pytest.raises(install.InstallError, match=r"no network\n.* uv python install 3\.14"):
                install.create_environment(environment)


@pytest.fixture
def make_with_crate(checkout, programs):
    """Return a function that runs `make` with a crate and without cargo. uv and Python only record their calls."""
    write_script(programs / "python3", f'exec {sys.executable} "$@"')
    (checkout / "native/src").mkdir(parents=True)
    (checkout / "native/src/lib.rs").touch()
    (checkout / ".venv/bin").mkdir(parents=True)
    (checkout / ".venv/pyvenv.cfg").touch()
    (programs / "mkdir").symlink_to(shutil.which("mkdir"))
    write_script(checkout / ".venv/bin/uv", 'echo "$*" >>calls; case "$*" in *.whl) : >module;; esac')
    build = 'echo "build with download $NATIVE_DOWNLOAD $MATURIN_PEP517_ARGS" >>../calls; cargo build'
    build += ' && mkdir "$3" && : >"$3/native.whl"'
    cases = f"*build_wheel*) {build};; *spanhouse_native) [ -e module ];;"
    write_script(checkout / ".venv/bin/python", f'case "$2" in {cases} esac')

    def run(*arguments):
        (checkout / "calls").write_text("")
        return make(checkout, *arguments, path=f"{programs}"), (checkout / "calls").read_text()

    return run


def make_newer(path, *, than):
    time = than.stat().st_mtime + 1
    os.utime(path, (time, time))


@pytest.mark.slow
def test_packages_are_installed_again_only_after_changes(make_with_crate, checkout):
    assert "--editable ." in make_with_crate("install-tools")[1]
    result, calls = make_with_crate("install-tools")
    assert (result.stdout, result.stderr, calls) == ("", "", "")
    make_newer(checkout / "pyproject.toml", than=checkout / ".venv/.packages")
    assert "--editable ." in make_with_crate("install-tools")[1]


@pytest.mark.slow
def test_successful_build_shows_progress_but_no_output_of_the_compiler(make_with_crate, programs):
    write_script(programs / "cargo", "echo 'spanhouse-native: Downloading' >&2; echo 'Compiling regex' >&2")
    result, _ = make_with_crate("install")
    assert "spanhouse-native: Downloading" in result.stdout
    assert "Compiling the native module: done after" in result.stdout
    assert "regex" not in result.stdout + result.stderr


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
def test_first_demo_has_the_native_module_and_does_not_wait_for_its_optimization(make_with_crate, checkout, programs):
    os.mkfifo(checkout / "demo-started")
    write_script(programs / "cargo", 'case "$MATURIN_PEP517_ARGS" in *release) read line <../demo-started;; esac')
    write_script(checkout / ".venv/bin/spanhouse", "[ -e module ] && echo has the module; echo >demo-started")

    result, calls = make_with_crate("demo")

    assert result.returncode == 0
    assert "has the module" in result.stdout
    assert re.findall(r"--profile=(\w+)", calls) == ["dev", "release"]
    assert "build with" not in make_with_crate("install")[1]


@pytest.mark.slow
def test_demo_keeps_its_native_module_if_the_optimization_fails(make_with_crate, programs):
    write_script(programs / "cargo", 'case "$MATURIN_PEP517_ARGS" in *release) exit 1;; esac')

    result, calls = make_with_crate("demo")

    assert "stays without optimization" in result.stderr
    assert "pip uninstall" not in calls


@pytest.mark.slow
@pytest.mark.parametrize("target", ["install", "demo", "bench"])
def test_other_targets_replace_the_build_for_tests(make_with_crate, checkout, programs, target):
    write_script(programs / "cargo", "exit 0")
    assert "--profile=dev" in make_with_crate("install-tools")[1]
    assert "--profile=release" in make_with_crate(target)[1]
    make_newer(checkout / "native/src/lib.rs", than=checkout / ".venv/.native")
    assert "--profile=release" in make_with_crate("install-tools")[1]


@pytest.mark.slow
def test_environment_of_uv_keeps_its_packages_and_an_optimized_module(make_with_crate, checkout, programs):
    write_script(programs / "cargo", "exit 0")
    (checkout / "module").touch()
    os.utime(checkout / ".venv/bin/uv", (0, 0))  # a link into the cache of uv
    result, calls = make_with_crate("install-tools")
    assert "Creating" not in result.stdout
    assert "--profile=release" in calls


@pytest.mark.slow
def test_demo_does_not_use_an_outdated_build_for_tests(make_with_crate, checkout, programs):
    write_script(programs / "cargo", "exit 0")
    make_with_crate("install-tools")
    make_newer(checkout / "native/src/lib.rs", than=checkout / ".venv/.native-dev")
    assert "--profile=dev" in make_with_crate("demo")[1]


@pytest.mark.slow
def test_demo_without_cargo_has_the_native_module_once_cargo_is_installed(make_with_crate, checkout, programs):
    write_script(checkout / ".venv/bin/spanhouse", "[ ! -e module ] || echo has the module")
    result, _ = make_with_crate("demo")
    assert (result.returncode, result.stderr.count("other alerts and answers")) == (0, 1)

    write_script(programs / "cargo", "exit 0")
    assert "has the module" in make_with_crate("demo")[0].stdout


def test_moved_environment_is_recognized(tmp_path):
    (tmp_path / "first").mkdir()
    install.Environment(tmp_path / "first").record(".created")
    assert not install.Environment(tmp_path / "first").has_moved()
    assert install.Environment((tmp_path / "first").rename(tmp_path / "second")).has_moved()


def test_half_removed_environment_is_not_used(tmp_path):
    environment = install.Environment(tmp_path)
    environment.uv.parent.mkdir()
    environment.uv.touch()
    assert not environment.is_complete()

    (tmp_path / "pyvenv.cfg").touch()
    assert environment.is_complete()


@pytest.mark.slow
def test_interrupted_build_is_repeated(make_with_crate, programs):
    write_script(programs / "cargo", '[ "$1" = --version ] || kill -INT 0')
    result, _ = make_with_crate("install")
    assert result.returncode != 0
    assert "reduced mode" not in result.stderr
    write_script(programs / "cargo", "exit 0")
    assert "native/native.whl" in make_with_crate("install-tools")[1]


@pytest.mark.slow
def test_missing_cargo_is_reported_in_one_line(make_with_crate):
    result, calls = make_with_crate("install", "NATIVE_DOWNLOAD=off")
    assert result.returncode == 0
    assert "--editable ." in calls
    assert "native" not in result.stdout
    (line,) = result.stderr.splitlines()
    assert "other alerts and answers. To end it, run make install" in line
    assert make_with_crate("install", "NATIVE_BUILD=required")[0].returncode != 0


@pytest.mark.slow
def test_native_module_is_built_when_cargo_appears_and_after_changes(make_with_crate, checkout, programs):
    make_with_crate("install")
    write_script(programs / "cargo", "exit 0")
    result, calls = make_with_crate("install")
    assert (result.returncode, result.stderr) == (0, "")
    assert "native/native.whl" in calls
    assert make_with_crate("install")[1] == ""
    make_newer(checkout / "native/src/lib.rs", than=checkout / ".venv/.native")
    _, calls = make_with_crate("install")
    assert "native/native.whl" in calls
    assert "--editable" not in calls


@pytest.mark.slow
def test_removed_native_module_is_installed_again(make_with_crate, checkout, programs):
    write_script(programs / "cargo", "exit 0")
    make_with_crate("install")
    (checkout / "module").unlink()
    assert "native/native.whl" in make_with_crate("install")[1]


@pytest.mark.slow
def test_failed_native_build_stops_the_installation_only_if_it_is_required(make_with_crate, programs):
    write_script(programs / "cargo", '[ "$1" = --version ] || { echo "linker not found" >&2; exit 1; }')
    result, calls = make_with_crate("install")
    assert result.returncode == 0
    assert "linker not found" in result.stderr
    assert "correct the error above" in result.stderr
    assert "pip uninstall" in calls
    assert "build with" not in make_with_crate("install-tools")[1]
    assert make_with_crate("install", "NATIVE_BUILD=required")[0].returncode != 0


def listed_targets():
    """Return the targets that `make help` lists."""
    return set(re.findall(r"^  make (\S+)", make(ROOT, "help").stdout, re.MULTILINE))


def test_help_lists_all_targets():
    text = "".join(path.read_text() for path in [ROOT / "Makefile", *ROOT.glob("tools/make/*.mk")])
    assert listed_targets() == set(re.findall(r"^\.PHONY: ([\w-]+)$", text, re.MULTILINE))


def test_help_starts_with_the_ten_common_targets():
    title, *lines = make(ROOT, "help").stdout.split("\n\n")[0].splitlines()
    assert (title, len(lines)) == ("Common targets", 10)
    assert [line.split()[1] for line in lines[:4]] == ["demo", "run", "install", "test"]


def plan_benchmark(*arguments):
    return make(ROOT, "--dry-run", "MEASURED=", "ARGS=--flag", *arguments)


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
    assert (
        {"check", "test", "test-enumerating", "test-scheduled"} <= set(" ".join(ci_targets).split()) <= listed_targets()
    )
    checks = re.search(r"^check:(.*)##", (ROOT / "Makefile").read_text(), re.MULTILINE)[1]
    assert {"docs", "lint", "pins", "types"} <= set(checks.split())
