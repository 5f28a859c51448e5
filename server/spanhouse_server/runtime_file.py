"""The file `spanhouse.json` in the data directory, by which other commands find the running server."""

import json
import logging
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from spanhouse_runtime.durable_files import write_durably

logger = logging.getLogger("spanhouse")


def write(path: Path, addresses: Mapping[str, str], version: str) -> None:
    """Write the process id, version and addresses of the running server to a file. An error is only logged."""
    content = {"pid": os.getpid(), "version": version, **addresses}
    try:
        write_durably(path, [f"{json.dumps(content)}\n".encode()])
    except OSError as error:
        logger.warning("cannot write %s, so `spanhouse status` will not find this server: %s", path, error.strerror)


def read(path: Path) -> dict[str, Any] | None:
    """Return the content of the file, or None if it is missing or invalid. A killed server leaves it behind."""
    try:
        content = json.loads(path.read_text("utf-8"))
    except OSError, ValueError:
        return None
    return content if isinstance(content, dict) else None
