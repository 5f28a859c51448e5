"""An image with the last stage of the Containerfile, which runs the mounted checkout. It does not test packaging."""

import re
import subprocess
import sys
from pathlib import Path

from tests.deploy.conftest import DEPLOY, ROOT
from tests.support.programs import require_program

CONTAINERFILE = DEPLOY / "Containerfile"
IMAGE = re.search(r"podman build .* -t (\S+)", CONTAINERFILE.read_text())[1]
MOUNTS = sorted({str(ROOT), sys.prefix, sys.base_prefix})

# What the official Python image has, as far as Spanhouse and the Containerfile use it.
BASE_PACKAGES = ["base-files", "coreutils", "dash", "libc-bin", "libstdc++6", "passwd", "tzdata"]
_PYTHON_LIBRARIES = ["libbz2-1.0", "libexpat1", "libffi8", "liblzma5", "libsqlite3-0", "libssl3", "libuuid1", "zlib1g"]
PYTHON_PACKAGES = [*BASE_PACKAGES, *_PYTHON_LIBRARIES]
# /root would keep the user of the image from a Python that is mounted below it.
_OMITTED = re.compile(r"/root$|/usr/share/(doc|info|locale|man)/")
_FILES = {
    "etc/passwd": "root:x:0:0::/root:/bin/sh\n",
    "etc/group": "root:x:0:\n",
    "etc/nsswitch.conf": "hosts: files dns\n",
}


def build_thin_image(podman):
    require_program("wget")
    _write_bytecode()
    import_root(podman, "base", [*PYTHON_PACKAGES, "wget"])  # wget checks the health of ClickHouse
    podman.skip_if_refused("run", "--rm", "--memory=64m", "--publish=127.0.0.1:1:1", "base", "true")

    stage = CONTAINERFILE.read_text().rpartition("FROM ${PYTHON_IMAGE}\n")[2]
    stage = re.sub(r"RUN python -m compileall .*", "", stage)  # this Python is mounted read-only
    stage = re.sub(r"COPY --from=build .*", f"RUN mkdir -p /opt && ln -s {sys.prefix} /opt/spanhouse", stage)
    stage = re.sub(r"--timeout=\S+", "--timeout=2m", stage)  # for a busy machine
    (context := podman.state / "context").mkdir()
    (context / "Containerfile").write_text(f"FROM base\n{stage}")
    podman.build("--layers=false", "--memory=256m", f"--tag=docker.io/library/{IMAGE}", context)


def import_root(podman, name, packages, files=None):
    """Create an image from installed Debian packages and their dependencies. files: further texts by their paths."""
    extra = podman.state / f"{name}-files"
    for path, text in (_FILES | (files or {})).items():
        (extra / path).parent.mkdir(parents=True, exist_ok=True)
        (extra / path).write_text(text)
    listed = _output(require_program("dpkg-query"), "--listfiles", *_with_dependencies(packages)).splitlines()
    paths = [Path(line) for line in listed if line.startswith("/") and not _OMITTED.match(line)]
    # Packages name files in /lib, which is a link to /usr/lib.
    members = {path.parent.resolve() / path.name for path in paths if path.is_symlink() or path.exists()}
    # The link to a library can lead to a newer one that belongs to no package.
    members |= {path.resolve() for path in paths if ".so." in path.name and path.exists()}
    names = "\n".join(sorted(str(path.relative_to("/")) for path in members))
    archive = podman.state / f"{name}.tar"
    podman.output("tar", "-cf", archive, "-C", "/", "--no-recursion", "-T", "-", stdin=names)
    podman.output("tar", "-rf", archive, "-C", extra, "--no-recursion", *(_FILES | (files or {})))
    podman("import", "--change=ENV=PATH=/usr/local/bin:/usr/sbin:/usr/bin", archive, name)
    archive.unlink()


def _with_dependencies(packages):
    lines = _output(
        require_program("dpkg-query"), "--show", "-f=${db:Status-Status} ${Package} ${Pre-Depends}, ${Depends}\n"
    )
    installed = [line.split(maxsplit=2)[1:] for line in lines.splitlines() if line.startswith("installed ")]
    dependencies = {name: re.findall(r"(?:^|, )([\w.+-]+)", text) for name, text in installed}
    selected, pending = set(), list(packages)
    while pending:
        if (name := pending.pop()) in dependencies and name not in selected:
            selected.add(name)
            pending += dependencies[name]
    return sorted(selected)


def _write_bytecode():
    """Import what the containers will. They cannot write bytecode, so each command would compile its modules again."""
    modules = "chdb, spanhouse_agent.command.agent, spanhouse_cli.main, spanhouse_server.server"
    subprocess.run([sys.executable, "-I", "-c", f"import {modules}"], cwd="/", check=True)


def _output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout
