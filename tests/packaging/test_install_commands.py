"""The installation commands of the guides, while a stranger offers packages with the names of ours."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
import venv
import zipfile
from pathlib import Path

import pytest

from tests.packaging.conftest import ROOT
from tests.support.programs import MACHINE_PATH, require_program
from tools.release import read_version

pytestmark = pytest.mark.slow

REPOSITORY = "https://git.example.org/spanhouse.git"
PROJECTS = {
    "docs/guides/agent.md": ["agent", "instrumentation"],
    "docs/guides/instrumentation.md": ["instrumentation"],
    "docs/guides/python-client.md": ["client"],
    "native/README.md": ["native"],
}


def pip_arguments(guide):
    """Return the arguments of each `pip install` of our packages in the code blocks of a guide."""
    text = (ROOT / guide).read_text().replace("\\\n", "")
    commands = re.findall(r"^    (?:\w+=\w+ )?\S*pip install (.*)", text, re.MULTILINE)
    # With --verbose, pip would mix other output into its report.
    return [shlex.split(command.replace("--verbose", ""), comments=True) for command in commands]


def write_wheel(directory, name, version):
    with zipfile.ZipFile(directory / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
        wheel.writestr(
            f"{name}-{version}.dist-info/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
        )
        wheel.writestr(f"{name}-{version}.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
        wheel.writestr(f"{name}-{version}.dist-info/RECORD", "")


@pytest.fixture(scope="module")
def resolve(tmp_path_factory):
    """Return a function that tells for each package which pip would install whether it comes from the checkout."""
    directory = tmp_path_factory.mktemp("install")
    checkout, index, installed = (directory / name for name in ("checkout", "index", "installed"))
    index.mkdir()
    for project in ("agent", "client", "instrumentation", "native"):
        shutil.copytree(ROOT / project, checkout / project, ignore=shutil.ignore_patterns("target", "__pycache__"))
        for version in (read_version(ROOT), "99"):
            write_wheel(index, f"spanhouse_{project}", version)
    # Without the sources of the web UI, the hook builds nothing.
    (checkout / "ui").mkdir()
    for name in ("pyproject.toml", "README.md", "LICENSE", "ui/build_hook.py"):
        shutil.copy(ROOT / name, checkout / name)
    # pip and maturin look for git and Rust themselves.
    variables = {"PATH": f"{Path(sys.executable).parent}:{MACHINE_PATH}", "HOME": str(Path.home())}
    variables |= {"GIT_CONFIG_GLOBAL": os.devnull, "PIP_CONFIG_FILE": os.devnull, "PYTHONPATH": str(installed)}
    git = [require_program("git"), "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for arguments in (["init"], ["add", "."], ["commit", "--message=Add the projects"]):
        subprocess.run([*git, *arguments], cwd=checkout, env=variables, check=True, capture_output=True)
    # An environment with all packages except ours, so that pip needs no network.
    venv.create(directory / "venv", symlinks=True)
    installed.mkdir()
    for path in Path(sysconfig.get_path("purelib")).iterdir():
        if "spanhouse" not in path.name:
            (installed / path.name).symlink_to(path)

    def resolve(arguments):
        pip = [directory / "venv/bin/python", "-m", "pip", "install", "--dry-run", "--quiet", "--report=-"]
        pip += ["--no-build-isolation", "--no-cache-dir", "--no-index", f"--find-links={index}"]
        pip += [argument.replace(REPOSITORY, f"file://localhost{checkout}") for argument in arguments]
        report = json.loads(subprocess.check_output(pip, cwd=checkout, env=variables))
        return {
            item["metadata"]["name"].replace("_", "-"): str(checkout) in item["download_info"]["url"]
            for item in report["install"]
        }

    return resolve


@pytest.mark.parametrize("guide", PROJECTS)
def test_commands_with_paths_and_git_urls_install_only_our_packages(resolve, guide):
    if "native" in PROJECTS[guide]:
        require_program("cargo")
    with_paths, with_urls = pip_arguments(guide)
    assert all("#subdirectory=" in argument for argument in with_urls)
    for arguments in (with_paths, with_urls):
        assert resolve(arguments) == {f"spanhouse-{project}": True for project in PROJECTS[guide]}


def test_one_command_installs_the_server_with_its_native_module(resolve):
    require_program("cargo")
    with_urls = pip_arguments("docs/operate/deploy.md")[0]
    assert all(REPOSITORY in argument for argument in with_urls)
    for arguments in (with_urls, [".", "./native"]):
        assert resolve(["--no-deps", *arguments]) == {"spanhouse": True, "spanhouse-native": True}


def test_agent_alone_takes_its_dependency_from_the_index_as_the_guide_warns(resolve):
    assert resolve(["./agent"]) == {"spanhouse-agent": True, "spanhouse-instrumentation": False}
