import subprocess
import sys
import venv
from pathlib import Path

from tests.packaging.conftest import ROOT

BIN = Path(sys.executable).parent


def install(wheels, constraints, environment):
    """Install wheels and pinned versions into a new environment, and return its `bin` directory."""
    venv.create(environment, symlinks=True)
    install = [BIN / "uv", "pip", "install", "--quiet", "--python", environment / "bin/python", "--no-deps"]
    subprocess.run([*install, "--require-hashes", "-r", ROOT / constraints], check=True)
    subprocess.run([*install, *wheels], check=True)
    return environment / "bin"
