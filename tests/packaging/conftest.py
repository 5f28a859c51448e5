import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.programs import MACHINE_PATH

ROOT = Path(__file__).parents[2]

pytest.register_assert_rewrite("tests.packaging.programs")


@pytest.fixture(scope="session")
def dist(tmp_path_factory):
    """Build the source distribution and the wheel, and return their directory."""
    directory = tmp_path_factory.mktemp("dist")
    # The hook would replace the web UI, which other tests are using.
    command = [sys.executable, "-m", "hatchling", "build", "--no-hooks", "--directory", directory]
    subprocess.run(command, cwd=ROOT, check=True)
    return directory


@pytest.fixture(scope="session")
def wheel(dist):
    (path,) = dist.glob("*.whl")
    return path


@pytest.fixture(scope="session")
def native_wheel(tmp_path_factory):
    directory = tmp_path_factory.mktemp("native")
    command = [Path(sys.executable).with_name("maturin"), "build", "--release", f"--out={directory}"]
    variables = os.environ | {"PATH": MACHINE_PATH}
    subprocess.run([*command, f"--interpreter={sys.executable}"], cwd=ROOT / "native", env=variables, check=True)
    (path,) = directory.glob("*.whl")
    return path


@pytest.fixture(scope="session")
def sdist(dist):
    (path,) = dist.glob("*.tar.gz")
    return path


@pytest.fixture(scope="session")
def instrumentation_wheel(tmp_path_factory):
    """Build the instrumentation's wheel from its source distribution, in an isolated environment as pip does."""
    directory = tmp_path_factory.mktemp("instrumentation")
    build = [Path(sys.executable).with_name("uv"), "build", "--quiet", f"--out-dir={directory}"]
    subprocess.run([*build, ROOT / "instrumentation"], check=True)
    (path,) = directory.glob("*.whl")
    return path
