"""Stand-ins for the base images of the Containerfile, and the downloads of its build, which has no network."""

import os
import re
import shutil
import subprocess
from pathlib import Path

from tests.deploy.conftest import ROOT
from tests.deploy.containers.thin_image import BASE_PACKAGES, CONTAINERFILE, import_root
from tests.support.programs import MACHINE_PATH, require_program

_PYTHON_VERSION = re.search(r"library/python:([\d.]+)", CONTAINERFILE.read_text())[1]
_PYTHON_IMAGE = """
FROM debian
COPY python /usr/local
RUN ln -s gcc /usr/bin/cc
"""
_RUST_IMAGE = """
FROM scratch
COPY cargo /usr/local/cargo
COPY rustup /usr/local/rustup
"""
_CARGO_CONFIG = """
[source.crates-io]
replace-with = "downloads"
[source.downloads]
directory = "/downloads/crates"
[target.'cfg(unix)']
linker = "gcc"
"""


def create_stand_ins(podman):
    """Create the images and download the packages. Return the flags with which `podman build` uses them."""
    downloads = podman.state / "downloads"
    _create_python_image(podman, downloads)
    _create_rust_image(podman, downloads)
    _create_node_image(podman)
    images = [f"--build-arg={name.upper()}_IMAGE={name}" for name in ("python", "rust", "node")]
    return [*images, f"--volume={downloads}:/downloads"]


def _create_python_image(podman, downloads):
    """Use Python from conda-forge on packages of this machine. They include the compiler, which apt cannot download."""
    context = podman.state / "python-image"
    prefix = context / "python"
    channel = "--override-channels", "--channel=conda-forge"
    packages = f"python={_PYTHON_VERSION}", "pip"
    _run("micromamba", "create", "--yes", "--quiet", "--no-pyc", f"--prefix={prefix}", *channel, *packages)
    for file in ("constraints.txt", "constraints-agent.txt", "constraints/build.txt"):
        flags = "--quiet", "--no-deps", f"--dest={downloads}/wheels", f"--requirement={file}"
        variables = os.environ | {"PATH": MACHINE_PATH}  # pip needs Rust to read the source of orjson
        subprocess.run([prefix / "bin/python", "-m", "pip", "download", *flags], cwd=ROOT, env=variables, check=True)
    (prefix / "bin/pip").write_text('#!/bin/sh\nexec python -m pip "$@"\n')  # it names the directory on this machine
    for directory in list(prefix.rglob("__pycache__")):  # as in the official image
        shutil.rmtree(directory)

    (project := podman.state / "npm").mkdir()
    for name in ("package.json", "package-lock.json"):
        shutil.copy(ROOT / "ui" / name, project)
    _run("npm", "ci", "--omit=dev", "--ignore-scripts", f"--cache={downloads}/npm", f"--prefix={project}")
    registry = _run("npm", "config", "get", "registry")

    files = {
        "etc/pip.conf": "[global]\nno-index = true\nfind-links = /downloads/wheels\n",
        "root/.npmrc": f"offline=true\ncache=/downloads/npm\nregistry={registry}\n",
        "var/lib/dpkg/status": Path("/var/lib/dpkg/status").read_text(),
    }
    import_root(podman, "debian", [*BASE_PACKAGES, "apt", "gcc", "libc6-dev"], files)
    podman.skip_if_refused("run", "--rm", "--memory=64m", "--publish=127.0.0.1:1:1", "debian", "true")
    (context / "Containerfile").write_text(_PYTHON_IMAGE)
    podman.build("--layers=false", "--memory=256m", "--tag=python", context)


def _create_rust_image(podman, downloads):
    """Use the Rust of this machine, in the directories of the official image."""
    context, sysroot = podman.state / "rust-image", Path(_run("rustc", "--print=sysroot"))
    # The directory of a Rust from conda-forge has other programs too.
    for pattern in ("bin/cargo", "bin/rustc", "lib/*.so*", "lib/rustlib/*-linux-*/**/*"):
        for file in filter(Path.is_file, sysroot.glob(pattern)):
            (copy := context / "rustup" / file.relative_to(sysroot)).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy, follow_symlinks=False)
    (context / "cargo/bin").mkdir(parents=True)
    for name in ("cargo", "rustc"):
        (context / "cargo/bin" / name).symlink_to(f"../../rustup/bin/{name}")
    (context / "cargo/config.toml").write_text(_CARGO_CONFIG)
    _run("cargo", "vendor", "--quiet", "--locked", f"--manifest-path={ROOT}/native/Cargo.toml", downloads / "crates")
    (context / "Containerfile").write_text(_RUST_IMAGE)
    podman.build("--layers=false", "--tag=rust", context)


def _create_node_image(podman):
    """Use the Node.js of this machine, in the directories of the official image."""
    context, prefix = podman.state / "node-image", Path(_run("node", "--print", "process.execPath")).parents[1]
    shutil.copytree(prefix / "lib/node_modules/npm", context / "local/lib/node_modules/npm", symlinks=True)
    (context / "local/bin").mkdir()
    shutil.copy(prefix / "bin/node", context / "local/bin")
    (context / "local/bin/npm").symlink_to("../lib/node_modules/npm/bin/npm-cli.js")
    (context / "Containerfile").write_text("FROM scratch\nCOPY local /usr/local\n")
    podman.build("--layers=false", "--tag=node", context)


def _run(program, *arguments):
    command = [require_program(program), *map(os.fspath, arguments)]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
