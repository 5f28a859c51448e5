"""The files on the agent's host that checks refer to: secrets and certificate authorities."""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Callable, Mapping
from pathlib import Path

from spanhouse_agent.checks.failure import Failure

REFERENCE = re.compile(r"\$\{(?:(\w+)|file:([^}]*))\}", re.ASCII)
_MAX_SECRET_BYTES = 64 * 1024


def insert_secrets(text: str, values: Mapping[str, str] | None = None, escape: Callable[[str], str] = str) -> str:
    """Replace each `${file:PATH}` with the current content of the file, and each `${NAME}` with its value.

    One pass does both, so that a value from a server cannot refer to a file.
    """

    def replace(match: re.Match[str]) -> str:
        if match[1] is None:
            return escape(_read_secret(match[2].strip()))
        return escape(values[match[1]]) if values and match[1] in values else match[0]

    return REFERENCE.sub(replace, text)


def _read_secret(path: str) -> str:
    try:
        regular_file(path)
        with Path(path).open("rb") as file:
            content = file.read(_MAX_SECRET_BYTES + 1)
    except OSError as error:
        raise unreadable(path, error) from None
    if not content.strip() or len(content) > _MAX_SECRET_BYTES:
        raise Failure("file", f"the secret in {path} is empty or larger than 64 KiB")
    return content.strip().decode(errors="surrogateescape")


def regular_file(path: str) -> os.stat_result:
    status = Path(path).stat()
    if not stat.S_ISREG(status.st_mode):  # Reading a pipe would block.
        raise Failure("file", f"{path} is not a regular file")
    return status


def unreadable(path: str, error: OSError) -> Failure:
    return Failure("file", f"the agent cannot read {path}: {str(error.strerror).lower()}")
