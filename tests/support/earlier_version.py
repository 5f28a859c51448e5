"""The versions of Spanhouse whose stored data every later one must open."""

import io
import os
import shutil
import subprocess
import sys
import tarfile
import tomllib
from pathlib import Path

from tests.support.programs import require_program, skip_or_fail

ROOT = Path(__file__).parents[2]
FIRST_COMMIT = "eb41e00c19b36ccff7d19a7a2f97b6ba2c0c540a"
SECOND_COMMIT = "bbcd95a51f5a2cc05974cdcd741350cf2640ced2"
THIRD_COMMIT = "080b59c00cbab759fd20976f87147dc0b67a1395"
FOURTH_COMMIT = "94147316ad9bca4e948514b77742b96f30486dab"
FIFTH_COMMIT = "5be426ae1e486a368a9a3290bcf1bafe5338b838"  # has the same product as the release commit b60eb45e
SIXTH_COMMIT = "49ba0f144b3b80b512e901988765d0122e899f9c"
SEVENTH_COMMIT = "ce0b547061933712e272471bcabd6944ae60477e"
RELEASES = {
    5: FIRST_COMMIT,
    18: SECOND_COMMIT,
    27: THIRD_COMMIT,
    33: FOURTH_COMMIT,
    35: FIFTH_COMMIT,
    39: SIXTH_COMMIT,
    42: SEVENTH_COMMIT,
}
"""The commits by the version of their schema."""


def extract_earlier_source(directory: Path, commit: str = FIRST_COMMIT) -> str:
    """Extract the source of a commit into a new directory, and return its PYTHONPATH.

    This hides the installed native module, whose blocks do not fit the earlier tables.
    """
    archive = _run_git("archive", commit)
    if archive.returncode:
        skip_or_fail(
            f"this checkout lacks commit {commit[:7]}, whose version writes the data; fetch the complete history with "
            f"`git fetch --unshallow`: {archive.stderr.decode()}"
        )
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extractall(directory)
    installed = directory / "installed"
    version = tomllib.loads((directory / "pyproject.toml").read_text())["project"]["version"]
    (installed / f"spanhouse-{version}.dist-info").mkdir(parents=True)
    (installed / f"spanhouse-{version}.dist-info/METADATA").write_text(f"Name: spanhouse\nVersion: {version}\n")
    (installed / "spanhouse_native.py").write_text("raise ModuleNotFoundError('spanhouse_native')\n")
    # Versions up to 0.3.0 import a backport that exists only for older Pythons.
    (installed / "backports.py").write_text("from compression import zstd\n")
    parents = {package.parents[1] for package in directory.glob("*/spanhouse_*/__init__.py")}
    return os.pathsep.join(map(str, [installed, *sorted(parents)]))


def build_earlier_native(directory: Path, cache: Path, *, is_optimized: bool = False) -> None:
    """Build the native module of the source in a directory, and add it to the PYTHONPATH of that source."""
    variables = {"PYO3_BUILD_EXTENSION_MODULE": "1", "PYO3_PYTHON": sys.executable}
    command = [require_program("cargo"), "rustc", "--quiet", "--release", "--locked", f"--target-dir={cache}", "--"]
    _copy_built_dependencies(cache)
    # With another configuration than that of `make install`, cargo would build PyO3 again.
    if config := next(ROOT.glob("native/target/maturin/pyo3-config-*-abi3.txt"), None):
        variables["PYO3_CONFIG_FILE"] = str(config)
    if not is_optimized:  # the build then takes a fraction of the time
        command.append("-Copt-level=0")
    if is_macos := sys.platform == "darwin":
        command += ["-Clink-arg=-undefined", "-Clink-arg=dynamic_lookup"]
    subprocess.run(command, cwd=directory / "native", env=os.environ | variables, check=True)
    library = cache / "release" / f"libspanhouse_native.{'dylib' if is_macos else 'so'}"
    shutil.copy(library, directory / "installed/spanhouse_native.abi3.so")
    (directory / "installed/spanhouse_native.py").unlink()


def provide_earlier_native(directory: Path, commit: str, cache: Path) -> None:
    """Let the source of a commit use its native module: the installed one if that has the same source."""
    has_same_source = _run_git("diff", "--quiet", commit, "--", "native", ":!native/README.md").returncode == 0
    if has_same_source:
        (directory / "installed/spanhouse_native.py").unlink()
    else:
        build_earlier_native(directory, cache)


def _copy_built_dependencies(cache: Path) -> None:
    """Fill a new cache with the libraries that `make install` has built, except the current native module."""
    current_build = ROOT / "native/target/release"
    if current_build.exists() and not (cache / "release").exists():
        shutil.copytree(current_build, cache / "release", ignore=shutil.ignore_patterns("*spanhouse*"))


def _run_git(*arguments: str) -> subprocess.CompletedProcess[bytes]:
    command = [require_program("git"), "-c", "safe.directory=*", "-C", ROOT, *arguments]
    return subprocess.run(command, capture_output=True)
