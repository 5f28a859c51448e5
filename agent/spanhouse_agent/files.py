"""Files in the data directory that are replaced as a whole."""

from __future__ import annotations

import os
from pathlib import Path

from spanhouse_instrumentation.export.spool_file import sync_file


def replace_file(path: Path, text: str, *, is_durable: bool = True) -> None:
    """Write a private file so that readers see its old or its new content. is_durable: also after a power failure."""
    temporary_path = path.with_name(f"{path.name}.new")
    with os.fdopen(
        os.open(temporary_path, os.O_CREAT | os.O_TRUNC | os.O_WRONLY, 0o600), "w", encoding="utf-8"
    ) as file:
        file.write(text)
        if is_durable:
            file.flush()
            sync_file(file.fileno())
    temporary_path.replace(path)
