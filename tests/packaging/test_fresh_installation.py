"""`make install` and `make wheel` in a fresh copy of the checkout, and installations from that copy."""

import json
import os
import re
import shutil
import subprocess
import sys

import pytest

from tests.packaging.conftest import ROOT
from tests.packaging.programs import create_program, list_versions, uv
from tests.packaging.test_constraints import EVERYTHING, pinned_versions
from tests.packaging.test_makefile import make
from tests.packaging.test_wheel import check_server
from tests.support.programs import MACHINE_PATH, require_program

pytestmark = [pytest.mark.packaging, pytest.mark.slow]

BUILD_OUTPUT = ["native/target/maturin", "native/target/release"]
OUTER_VARIABLES = ("CARGO_TARGET_DIR", "PYTEST_", "PYTHONPATH", "TEST_", "VIRTUAL_ENV")
VARIABLES = {name: value for name, value in os.environ.items() if not name.startswith(OUTER_VARIABLES)}
VARIABLES |= {"PATH": MACHINE_PATH}


def git(*arguments, cwd):
    command = [require_program("git"), "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments]
    return subprocess.check_output(command, cwd=cwd, env=VARIABLES | {"GIT_CONFIG_GLOBAL": os.devnull}, text=True)


@pytest.fixture(scope="module")
def checkout(tmp_path_factory):
    """Return a repository with the files of this checkout, and with its build output to save some minutes."""
    directory = tmp_path_factory.mktemp("checkout")
    for name in git("ls-files", "--cached", "--others", "--exclude-standard", cwd=ROOT).splitlines():
        if (ROOT / name).exists():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, directory / name, follow_symlinks=False)
    for name in BUILD_OUTPUT:
        if (ROOT / name).exists():
            shutil.copytree(ROOT / name, directory / name)
    for arguments in (["init", "--quiet"], ["add", "."], ["commit", "--quiet", "--message=Add the files"]):
        git(*arguments, cwd=directory)
    yield directory
    shutil.rmtree(directory)


@pytest.fixture(scope="module")
def installed(checkout):
    result = make(checkout, "install", f"PYTHON={sys.executable}")
    assert result.returncode == 0, result.stderr
    return checkout


def install_and_list_builds(checkout):
    return set(re.findall(r"Built (\S+)", make(checkout, "install").stderr))


def test_make_installs_a_working_server_at_the_tested_versions(installed, tmp_path):
    packages = json.loads(uv("pip", "list", "--quiet", "--format=json", f"--python={installed}/.venv"))
    versions = {(package["name"], package["version"]) for package in packages}

    unpinned = {name for name, _ in versions - pinned_versions(EVERYTHING, "3.15").items()}
    assert unpinned == {"pip", "spanhouse", "spanhouse-agent", "spanhouse-instrumentation", "spanhouse-native"}
    assert git("status", "--porcelain", cwd=installed) == ""
    check_server(installed / ".venv/bin", tmp_path)


def test_package_is_built_again_only_after_a_change_and_its_failure_is_final(installed):
    (installed / "server/spanhouse_cli/main.py").touch()
    assert install_and_list_builds(installed) == set()

    for name in ("ui/src/main.tsx", "native/src/lib.rs"):
        source = (installed / name).read_text()
        (installed / name).write_text("this is no program (")
        result = make(installed, "install")
        (installed / name).write_text(source)
        assert result.returncode != 0, name

    assert install_and_list_builds(installed) == {"spanhouse", "spanhouse-native"}


def test_wheels_need_no_toolchain(installed, tmp_path):
    assert make(installed, "wheel").returncode == 0
    python = create_program(tmp_path / "venv")

    uv("pip", "install", f"--python={python}", "--only-binary=:all:", *installed.glob("dist/*.whl"))

    check_server(python.parent, tmp_path)


@pytest.mark.parametrize("source", ["{}/agent", "git+file://{}#subdirectory=agent"])
def test_agent_takes_the_instrumentation_from_its_repository(checkout, tmp_path, source):
    python = create_program(tmp_path / "venv")

    uv("pip", "install", f"--python={python}", source.format(checkout), env=VARIABLES)

    versions = list_versions(python)
    assert len([line for line in versions if str(checkout) in line]) == 2
    assert [line for line in versions if line.startswith(("chdb", "spanhouse-instrumentation=="))] == []


@pytest.mark.parametrize(
    ("project", "names"),
    [(".", ["pyproject.toml", "README.md", "LICENSE"]), ("agent", ["agent", "instrumentation"])],
)
def test_partial_copy_can_be_resolved(checkout, tmp_path, project, names):
    subprocess.run(["cp", "-R", *names, tmp_path], cwd=checkout, check=True)

    requirements = uv("pip", "compile", "-", input=str(tmp_path / project), cwd=tmp_path, env=VARIABLES)

    assert "opentelemetry-sdk==" in requirements
