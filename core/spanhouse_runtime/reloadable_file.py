"""Configuration files that are loaded again when they change, without a restart."""

import glob
import logging
import time
from collections.abc import Iterable
from pathlib import Path

from spanhouse_runtime.units import SECOND_NS

logger = logging.getLogger("spanhouse")


class ReloadableFile:
    """Base class for the content of one or several configuration files. The constructor raises the errors of `_load`.

    Symbolic links are followed: Kubernetes updates mounted secrets by changing a link to their directory.

    option: the option that names the file.
    error: why the last reload failed, or empty.
    """

    def __init__(self, option: str, paths: Iterable[Path]) -> None:
        self._option = option
        self._paths = tuple(paths)
        self._versions = {path: _read_versions(path) for path in self._paths}
        self.error = ""
        self._load()

    @property
    def has_files(self) -> bool:
        return bool(self._paths)

    def has_changed(self) -> bool:
        """Wait while a file has just become empty, because `generate > file` truncates it before it writes."""
        versions = {pattern: _read_versions(pattern) for pattern in self._versions}
        emptied_at = (modified for files in versions.values() for _, modified, _, size in files.values() if not size)
        return versions != self._versions and all(abs(time.time_ns() - at) > 5 * SECOND_NS for at in emptied_at)

    def refresh(self) -> None:
        if self.has_changed():
            self.reload()

    def reload(self) -> bool:
        """Read the files, and return whether they are valid. If not, log the error and keep the previous content."""
        self._versions = {path: _read_versions(path) for path in self._paths}
        try:
            log_fields = self._load()
        except Exception as error:  # of any kind: the process works with the previous content
            self.error = str(error) or type(error).__name__
            logger.error("cannot reload %s, the previous values stay in use: %s", self._option, self.error)
            return False
        self.error = ""
        logger.info("reloaded %s", self._option, extra=log_fields)
        return True

    def _load(self) -> dict[str, object] | None:
        """Replace the content, and return log fields that describe it. An exception must leave it unchanged."""
        raise NotImplementedError

    def _watch(self, pattern: Path) -> Path:
        """Watch more files until the next reload. Call this before reading them, so that no change is missed."""
        self._versions.setdefault(pattern, _read_versions(pattern))
        return pattern


def expand_pattern(pattern: Path) -> list[Path]:
    # Path.glob does not accept absolute patterns.
    return [pattern] if pattern.exists() else sorted(map(Path, glob.glob(str(pattern))))  # noqa: PTH207


def _read_versions(pattern: Path) -> dict[Path, tuple[int, ...]]:
    try:
        files = {path: path.stat() for path in expand_pattern(pattern)}
    except OSError:
        return {}
    return {path: (stat.st_ino, stat.st_mtime_ns, stat.st_ctime_ns, stat.st_size) for path, stat in files.items()}
