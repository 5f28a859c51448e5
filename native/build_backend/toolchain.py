"""A temporary Rust toolchain from the packages of conda-forge that toolchain.json pins.

On Linux it includes a linker. On macOS the linker is that of Apple's command line tools, which also bring git and make.
"""

import hashlib
import http.client
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
import urllib.request
import zipfile
from collections.abc import Iterator
from compression import zstd
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

_PINS = Path(__file__).with_name("toolchain.json")
_CHANNEL = "https://conda.anaconda.org/conda-forge"
_ATTEMPTS = 3
_TIMEOUT_SECONDS = 20
_MB = 1_000_000
_DISK_MB = 1500
_PROGRESS_BYTES = 20 * _MB
_UNUSED_FILE = re.compile(r"^share/(doc|man)/|/locale/")


class ToolchainError(Exception):
    """The toolchain is not available. The message names the cause."""


class _Package(NamedTuple):
    path: str  # within the channel
    size: int
    sha256: str


def report(message: str) -> None:
    """Print a message. By its prefix, tools/install.py tells it from the output of the compiler."""
    print(f"spanhouse-native: {message}", file=sys.stderr, flush=True)


def has_toolchain() -> bool:
    """Return whether the machine has a linker, and a Rust that is new enough for the crate in this directory."""
    cargo = shutil.which("cargo")
    has_own_linker = any(re.fullmatch(r"CARGO_TARGET_\w+_LINKER", name) for name in os.environ)
    if not cargo or not (has_own_linker or shutil.which("cc")):
        return False
    required = tomllib.loads(Path("Cargo.toml").read_text("utf-8"))["package"]["rust-version"]
    installed = subprocess.run([cargo, "--version"], capture_output=True, text=True, check=False).stdout  # noqa: S603
    return _parse_version(installed) >= _parse_version(required)


def _parse_version(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", text)[:2]]


@contextmanager
def temporary_toolchain() -> Iterator[None]:
    """Download the toolchain, select it in the environment of this process, and delete it at the end."""
    if os.environ.get("NATIVE_DOWNLOAD", "on").lower() not in ("", "on", "1", "true", "yes"):
        raise ToolchainError("the machine lacks a recent Rust or a linker, and NATIVE_DOWNLOAD is not on")
    packages = _read_pins()
    _check_temporary_directory()
    megabytes = sum(package.size for package in packages) // _MB

    with tempfile.TemporaryDirectory(prefix="spanhouse-toolchain-") as name:
        directory = Path(name)
        report(f"The native module needs Rust. Downloading a toolchain of {megabytes} MB from conda-forge.")
        report(f"It takes up to {_DISK_MB} MB in {directory} until the build ends. NATIVE_DOWNLOAD=off turns this off.")
        for number, package in enumerate(packages, start=1):
            report(f"[{number}/{len(packages)}] {package.path}")
            archive = directory / "package.conda"
            _download(package, archive)
            _unpack(archive, directory)
            archive.unlink()

        _remove_library_path(directory)
        os.environ.update(_build_environment(directory))
        report("Building the native module, which takes a few minutes.")
        yield


def _read_pins() -> list[_Package]:
    system = f"{sys.platform}-{platform.machine()}"
    if sys.platform == "linux" and platform.libc_ver()[0] != "glibc":
        system += " without glibc"
    pins = json.loads(_PINS.read_text("utf-8"))
    if system not in pins:
        raise ToolchainError(f"there is no toolchain for {system}; install Rust and a C linker")
    return [_Package(**package) for package in pins[system]]


def _check_temporary_directory() -> None:
    directory = tempfile.gettempdir()
    if sys.platform == "linux" and os.statvfs(directory).f_flag & os.ST_NOEXEC:
        raise ToolchainError(f"{directory} is mounted with noexec; set TMPDIR to another directory")
    if shutil.disk_usage(directory).free < _DISK_MB * _MB:
        raise ToolchainError(f"{directory} has less than {_DISK_MB} MB free; set TMPDIR to another directory")


def _download(package: _Package, archive: Path) -> None:
    channel = os.environ.get("NATIVE_CHANNEL") or _CHANNEL
    url = f"{channel.rstrip('/')}/{package.path}"
    for _ in range(_ATTEMPTS):
        try:
            digest = _copy(url, archive, package.size)
        except (OSError, ValueError, http.client.HTTPException) as error:
            problem = str(error)
            continue
        if digest == package.sha256:
            return
        problem = f"got {archive.stat().st_size} of {package.size} bytes, and its SHA-256 hash is not the pinned one"
    raise ToolchainError(f"cannot download {package.path}: {problem}. To use a mirror, set NATIVE_CHANNEL")


def _copy(url: str, archive: Path, size: int) -> str:
    """Save at most `size` bytes from a URL, and return their hash."""
    digest = hashlib.sha256()
    request = urllib.request.Request(url, headers={"User-Agent": "spanhouse-native"})  # noqa: S310
    with urllib.request.urlopen(request, timeout=_TIMEOUT_SECONDS) as response, archive.open("wb") as file:  # noqa: S310
        while chunk := response.read(min(_PROGRESS_BYTES, size - file.tell())):
            digest.update(chunk)
            file.write(chunk)
            if size > _PROGRESS_BYTES:
                report(f"    {file.tell() // _MB} of {size // _MB} MB")
    return digest.hexdigest()


def _unpack(archive: Path, directory: Path) -> None:
    """Extract a conda package, which is a ZIP file with its content in a compressed tar file."""
    with zipfile.ZipFile(archive) as package:
        (name,) = (name for name in package.namelist() if name.startswith("pkg-"))
        with zstd.open(package.open(name)) as stream, tarfile.open(fileobj=stream, mode="r|") as content:
            members = (member for member in content if not _UNUSED_FILE.search(member.name))
            content.extractall(directory, members, filter="data")


def _remove_library_path(directory: Path) -> None:
    """Keep GCC from writing a directory of conda into the module, which would then look for libraries there."""
    for specs in directory.glob("lib/gcc/*/*/*specs"):
        specs.write_bytes(re.sub(rb"%\{!static:-rpath [^}]*\}", b"", specs.read_bytes()))


def _build_environment(directory: Path) -> dict[str, str]:
    variables = {
        "PATH": os.pathsep.join([str(directory / "bin"), *os.get_exec_path()]),
        "CARGO_TARGET_DIR": str(directory / "target"),
    }
    # An existing directory can have settings, such as a mirror of crates.io.
    if "CARGO_HOME" not in os.environ and not Path("~/.cargo").expanduser().exists():
        variables["CARGO_HOME"] = str(directory / "cargo")
    if sys.platform == "linux":
        machine = platform.machine()
        variables[f"CARGO_TARGET_{machine.upper()}_UNKNOWN_LINUX_GNU_LINKER"] = f"{machine}-conda-linux-gnu-gcc"
    return variables
