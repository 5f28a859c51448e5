"""The command that adds the native module to this installation of Spanhouse."""

import json
import os
import shlex
import sys
from importlib.metadata import distribution
from importlib.util import find_spec
from pathlib import Path
from urllib.parse import unquote, urlsplit


def describe_command() -> str:
    """Return the command in backticks, followed by the place to run it if the source of Spanhouse is unknown."""
    package = distribution("spanhouse")
    origin = json.loads(package.read_text("direct_url.json") or "{}")  # PEP 610
    url = urlsplit(origin.get("url", ""))

    if vcs := origin.get("vcs_info"):
        host = url.netloc.rpartition("@")[2]  # with HTTP, even the user name can be a token
        if url.scheme == "ssh" and url.username:
            host = f"{url.username}@{host}"
        return _pip_command(f"{vcs['vcs']}+{url.scheme}://{host}{url.path}@{vcs['commit_id']}#subdirectory=native")

    checkout = Path(unquote(url.path))
    # The user of a service often cannot read the checkout, and then `Path.is_dir` would raise an error.
    if "dir_info" not in origin or not os.path.isdir(checkout / "native"):  # noqa: PTH112
        return f"{_pip_command('./native')} in the source of Spanhouse {package.version}"
    # Only the installer of `make` writes this file. It would replace an environment that it has not created.
    if Path(sys.prefix, ".packages").exists():
        return f"`cd {shlex.quote(str(checkout))} && make install`"
    return _pip_command(str(checkout / "native"))


def _pip_command(source: str) -> str:
    """Return the command for a path or URL. The name alone could select a stranger's package in an index."""
    installer = [sys.executable, "-m", "pip", "install"]
    if find_spec("pip") is None:  # as in the environments of uv
        installer = ["uv", "pip", "install", "--python", sys.executable]
    # The cache may have the empty wheel of a failed build, and an outdated module may have the right version.
    return f"`{shlex.join([*installer, '--verbose', '--no-cache-dir', '--force-reinstall', source])}`"
