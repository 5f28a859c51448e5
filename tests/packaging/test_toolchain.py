"""The installation of the native module with pip, on a machine that has neither Rust nor a C compiler."""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import venv

import pytest

from tests.packaging.conftest import ROOT
from tests.support.ports import free_port
from tests.support.programs import require_program
from tools.release import read_version

pytestmark = [pytest.mark.slow, pytest.mark.packaging]


@pytest.fixture
def run_python(tmp_path):
    """Return a function that runs the Python of a new environment, beside a copy of `native/`."""
    shutil.copytree(ROOT / "native", tmp_path / "native", ignore=shutil.ignore_patterns("target"))
    venv.create(tmp_path / "venv", symlinks=True, with_pip=True)
    (tmp_path / "tmp").mkdir()
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("NATIVE_", "PYTHONPATH"))}
    environment |= {"PATH": str(tmp_path / "venv/bin"), "TMPDIR": str(tmp_path / "tmp")}

    def run(*arguments, **variables):
        command = [tmp_path / "venv/bin/python", *arguments]
        return subprocess.run(command, cwd=tmp_path, env=environment | variables, capture_output=True, text=True)

    return run


INSTALL = ("-m", "pip", "install", "--verbose", "./native")
PRINT_VERSION = ("-c", "import spanhouse_native; print(spanhouse_native.VERSION)")


@pytest.mark.timeout(900)
def test_failed_download_gives_the_reduced_mode_and_the_same_command_ends_it(run_python, tmp_path):
    require_program("micromamba")  # such a machine can reach conda-forge
    result = run_python(*INSTALL, NATIVE_CHANNEL=f"http://127.0.0.1:{free_port()}")
    assert result.returncode == 0, result.stderr
    assert "Connection refused" in result.stderr
    assert "reduced mode" in result.stderr
    assert "ModuleNotFoundError" in run_python(*PRINT_VERSION).stderr

    result = run_python(*INSTALL, CARGO_PROFILE_RELEASE_OPT_LEVEL="0")
    assert result.stderr.index("MB from conda-forge") < result.stderr.index("[1/")
    assert run_python(*PRINT_VERSION).stdout.strip() == read_version(ROOT), result.stderr
    (module,) = tmp_path.glob("venv/lib/*/site-packages/spanhouse_native/*.so")
    assert b"_placehold" not in module.read_bytes()  # the library path of an unpacked conda package
    assert list((tmp_path / "tmp").iterdir()) == []


def test_package_with_another_hash_is_refused(run_python, tmp_path):
    for packages in json.loads((ROOT / "native/build_backend/toolchain.json").read_text()).values():
        first = tmp_path / "mirror" / packages[0]["path"]
        first.parent.mkdir(parents=True, exist_ok=True)
        first.write_text("<h1>Please sign in</h1>")

    result = run_python(*INSTALL, NATIVE_CHANNEL=(tmp_path / "mirror").as_uri(), NATIVE_BUILD="required")

    assert result.returncode != 0
    assert "its SHA-256 hash is not the pinned one" in result.stderr
    assert "got 23 of " in result.stderr
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.parametrize(
    ("flags", "free_blocks", "cause"),
    [("os.ST_NOEXEC", 10**7, "is mounted with noexec"), ("0", 1000, "has less than 1500 MB free")],
    ids=["noexec", "full"],
)
def test_unusable_temporary_directory_is_named_before_the_download(run_python, tmp_path, flags, free_blocks, cause):
    # A real mount needs privileges, so the copy of the backend gets the status of such a file system.
    status = f"(4096, 4096, 10**7, {free_blocks}, {free_blocks}, 0, 0, 0, {flags}, 255)"
    with (tmp_path / "native/build_backend/__init__.py").open("a") as backend:
        backend.write(f"os.statvfs = lambda path: os.statvfs_result({status})\n")

    result = run_python(*INSTALL, NATIVE_CHANNEL=(tmp_path / "mirror").as_uri())

    assert result.returncode == 0, result.stderr
    assert f"{cause}; set TMPDIR" in result.stderr
    assert "Downloading a toolchain" not in result.stderr


def test_old_rust_is_not_used_and_the_download_can_be_turned_off(run_python, tmp_path):
    for name in ("cargo", "cc"):
        (tmp_path / "venv/bin" / name).write_text("#!/bin/sh\necho cargo 1.65.0\n")
        (tmp_path / "venv/bin" / name).chmod(0o755)

    result = run_python(*INSTALL, NATIVE_DOWNLOAD="off")

    assert result.returncode == 0, result.stderr
    assert "NATIVE_DOWNLOAD is not on" in result.stderr
    assert "Downloading a toolchain" not in result.stderr


def test_editable_installation_works_without_rust(run_python):
    result = run_python("-m", "pip", "install", "--verbose", "--editable", "./native", NATIVE_DOWNLOAD="off")

    assert result.returncode == 0, result.stderr
    assert "reduced mode" in result.stderr


def start_hook(name, directory, *, on_hangup="SIG_DFL", **variables):
    code = f"import build_backend, signal; signal.signal(signal.SIGHUP, signal.{on_hangup}); "
    code += f"build_backend.{name}({str(directory)!r})"
    environment = {"PATH": str(directory), "TMPDIR": str(directory), **variables}
    command = [sys.executable, "-B", "-c", code]
    return subprocess.Popen(command, cwd=ROOT / "native", env=environment, stderr=subprocess.PIPE, text=True)


def test_sdist_asks_for_rust(tmp_path):
    assert "Install Rust" in start_hook("build_sdist", tmp_path).communicate()[1]


@pytest.mark.parametrize(("on_hangup", "files"), [("SIG_DFL", []), ("SIG_IGN", [".whl"])], ids=["terminal", "nohup"])
def test_hangup_ends_the_build_and_deletes_the_toolchain_unless_it_is_ignored(tmp_path, on_hangup, files):
    with socket.create_server(("127.0.0.1", 0)) as mirror:
        channel = f"http://127.0.0.1:{mirror.getsockname()[1]}"
        build = start_hook("build_wheel", tmp_path, on_hangup=on_hangup, NATIVE_CHANNEL=channel)
        with mirror.accept()[0]:
            build.send_signal(signal.SIGHUP)
    _, errors = build.communicate()

    assert [path.suffix for path in tmp_path.iterdir()] == files, errors
