"""The build backend of the native module: maturin's, with a temporary toolchain if the machine has no Rust.

If that toolchain fails, the result is a wheel without the module, so that pip still installs the rest of Spanhouse.
NATIVE_BUILD=required makes it an error instead.
"""

import os
import shutil
import signal
import sys
import tomllib
import zipfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import maturin

from build_backend.toolchain import ToolchainError, has_toolchain, report, temporary_toolchain

# maturin warns if it is not the backend that pyproject.toml names.
os.environ["MATURIN_NO_MISSING_BUILD_BACKEND_WARNING"] = "1"

# maturin needs cargo for the metadata. Without this hook, pip builds the wheel and reads them there.
if has_toolchain():
    prepare_metadata_for_build_wheel = maturin.prepare_metadata_for_build_wheel


def build_wheel(
    wheel_directory: str, config_settings: Mapping[str, Any] | None = None, metadata_directory: str | None = None
) -> str:
    """Build the wheel in the directory, and return the name of its file."""
    if has_toolchain():
        return maturin.build_wheel(wheel_directory, config_settings, metadata_directory)

    # Delete the toolchain after these signals too, as after Ctrl-C. Under nohup, the build has to continue.
    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)

    try:
        with temporary_toolchain():
            return maturin.build_wheel(wheel_directory, config_settings)
    except (ToolchainError, OSError) as error:
        problem = str(error)
    except SystemExit:  # this is how maturin reports a failure
        problem = "cargo failed with the error above"

    if os.environ.get("NATIVE_BUILD") == "required":
        sys.exit(f"Cannot build the native module: {problem}")
    report(f"WARNING: Cannot build the native module: {problem}")
    report("Spanhouse will run in the reduced mode until you correct this and repeat the command with --no-cache-dir.")
    return _write_empty_wheel(Path(wheel_directory))


# The package has no Python source that an editable installation could refer to.
build_editable = build_wheel


def build_sdist(sdist_directory: str, config_settings: Mapping[str, Any] | None = None) -> str:
    if not shutil.which("cargo"):
        sys.exit("Cannot build the sdist of the native module without cargo. Install Rust, or build only the wheel.")
    return maturin.build_sdist(sdist_directory, config_settings)


def _write_empty_wheel(directory: Path) -> str:
    project = tomllib.loads(Path("pyproject.toml").read_text("utf-8"))["project"]
    version = f"{project['version']}+reduced"  # pip would not replace an installed package of the same version
    name = f"spanhouse_native-{version}"
    files = {
        "METADATA": f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: {version}\n",
        "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        "RECORD": "".join(f"{name}.dist-info/{file},,\n" for file in ("METADATA", "WHEEL", "RECORD")),
    }

    path = directory / f"{name}-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for file, text in files.items():
            wheel.writestr(f"{name}.dist-info/{file}", text)
    return path.name
