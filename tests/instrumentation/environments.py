"""Virtual environments with libraries that only slow tests need, so that `make test` does not install them."""

import fcntl
import hashlib
import subprocess
import sys
from pathlib import Path

from tests.support.programs import require_program

ROOT = Path(__file__).parents[2]
_CACHE = ROOT / "build/test-environments"


def create_environment(requirements, python=sys.executable):
    """Return the `bin` directory of an environment with the checkout's `instrumentation[all]` and a file's packages.

    Other processes and later sessions reuse it.
    """
    packaging = [ROOT / "instrumentation" / name for name in ("pyproject.toml", "bundle.txt", "build_hook.py")]
    definition = [str(python), *(file.read_text() for file in (requirements, *packaging))]
    directory = _CACHE / hashlib.sha256(repr(definition).encode()).hexdigest()[:16]
    _CACHE.mkdir(parents=True, exist_ok=True)
    with directory.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "complete").exists():
            uv = require_program(str(Path(sys.executable).with_name("uv")))
            subprocess.run(
                [uv, "venv", "--quiet", "--clear", "--no-project", f"--python={python}", directory], check=True
            )
            packages = ["--editable", f"{ROOT / 'instrumentation'}[all]", "--requirements", requirements]
            subprocess.run([uv, "pip", "install", "--quiet", f"--python={directory}", *packages], check=True)
            (directory / "complete").touch()
    return directory / "bin"
