"""Configuration files that are loaded again when they change, without a restart."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from pathlib import Path

logger = logging.getLogger("spanhouse")


class ReloadableFile:
    """Base class for the content of one or several configuration files. option: the option that names the file.

    Changes are detected by inode, modification time and size. Symbolic links are followed: Kubernetes updates mounted
    secrets by changing a link to their directory.
    """

    def __init__(self, option: str, paths: Iterable[Path]) -> None:
        self._option = option
        self._paths = tuple(paths)
        self._fingerprints = [_read_fingerprint(path) for path in self._paths]
        self._load()

    def refresh(self) -> None:
        """Load the files if they have changed. If they are invalid, log the error and keep the previous content."""
        previous, self._fingerprints = self._fingerprints, [_read_fingerprint(path) for path in self._paths]
        if self._fingerprints == previous:
            return
        try:
            log_fields = self._load()
        except Exception as error:  # of any kind: the process works with the previous content
            logger.error("cannot reload %s, the previous values stay in use: %s", self._option, error)
        else:
            logger.info("reloaded %s", self._option, extra=log_fields)

    def _load(self) -> dict[str, object]:
        """Read the files, replace the content, and return log fields that describe it.

        After an exception, the content must be unchanged.
        """
        raise NotImplementedError


def _read_fingerprint(path: Path) -> tuple[int, int, int] | None:
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_ino, status.st_mtime_ns, status.st_size
