"""Pin the Rust toolchain that the build of the native module downloads. Needs micromamba."""

import json
import os
import subprocess
from pathlib import Path

_PINS = Path(__file__).parents[1] / "native/build_backend/toolchain.json"
_RUST = "rust=1.96"
_OLDEST_SYSTEMS = {"CONDA_OVERRIDE_GLIBC": "2.28", "CONDA_OVERRIDE_OSX": "13.0"}
# The keys are `sys.platform` and `platform.machine()`.
_ARGUMENTS = {
    "linux-x86_64": ["--platform=linux-64", "sysroot_linux-64=2.28"],
    "linux-aarch64": ["--platform=linux-aarch64", "sysroot_linux-aarch64=2.28"],
    "darwin-x86_64": ["--platform=osx-64"],
    "darwin-arm64": ["--platform=osx-arm64"],
}


def solve(arguments: list[str]) -> list[dict[str, str | int]]:
    """Return Rust and the packages that it depends on."""
    command = ["micromamba", "create", "--name=rust", "--dry-run", "--json", "--override-channels"]
    command += ["--channel=conda-forge", *arguments, _RUST]
    plan = json.loads(subprocess.check_output(command, env=os.environ | _OLDEST_SYSTEMS))
    return [
        {"path": f"{package['subdir']}/{package['fn']}", "size": package["size"], "sha256": package["sha256"]}
        for package in plan["actions"]["LINK"]
    ]


if __name__ == "__main__":
    pins = {system: solve(arguments) for system, arguments in _ARGUMENTS.items()}
    _PINS.write_text(json.dumps(pins, indent=2) + "\n", "utf-8")
