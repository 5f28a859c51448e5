"""Checks of the memory and the data directory before a server starts."""

from __future__ import annotations

import logging
import os
import tempfile
from contextlib import suppress
from pathlib import Path

from spanhouse_runtime.resources import own_resources
from spanhouse_storage import DataDirectory

from spanhouse_server.configuration.settings import NO_HOME, Settings
from spanhouse_server.configuration.sizing import memory_warnings
from spanhouse_server.errors import ConfigurationError, ServerError

logger = logging.getLogger("spanhouse")


def check_start(settings: Settings, *, uses_data_dir: bool) -> None:
    """Log what endangers the server. Raises ServerError if it must not start."""
    for warning in memory_warnings(settings, own_resources()):
        logger.warning("%s", warning)
    if not uses_data_dir:
        return
    if settings.data_dir.is_relative_to(NO_HOME):
        raise ConfigurationError("this user has no home directory for the data; choose a directory with --data-dir")
    data = DataDirectory(settings.data_dir)
    directories = [path for path in (data.engine, data.log, data.quarantine) if os.access(path, os.F_OK)]
    for directory in directories:
        _require_access(directory, data.path)
    if os.geteuid() == 0 and data.path.is_dir():
        _check_owner(data.path, [path for path in directories if path != data.quarantine])


def _require_access(directory: Path, data_dir: Path) -> None:
    """Raise ServerError for a file that this user cannot use, which the engine would take for a damaged one."""
    if not directory.is_dir():
        raise ServerError(f"{directory} is not a directory; move it away, or choose another --data-dir")
    paths = [(str(directory), os.R_OK | os.W_OK | os.X_OK)]
    while paths:
        path, mode = paths.pop()
        # The files of another running server can disappear at any time.
        if not os.access(path, mode) and os.access(path, os.F_OK):
            raise ServerError(
                f"user {os.geteuid()} cannot {'write to' if os.access(path, os.R_OK) else 'read'} {path}; "
                f"{data_dir} must be writable and belong to this user with all its files (chown -R)"
            )
        if mode & os.X_OK:
            with suppress(FileNotFoundError), os.scandir(path) as entries:
                paths += [(entry.path, mode if entry.is_dir(follow_symlinks=False) else os.R_OK) for entry in entries]


def _check_owner(data_dir: Path, directories: list[Path]) -> None:
    """Keep root from leaving files among the data of another user, who could not start Spanhouse afterwards."""
    owner = (directories[0] if directories else data_dir).stat().st_uid
    if owner == 0:
        return
    with tempfile.TemporaryFile(dir=data_dir) as file:  # some volumes give all files to one user
        if os.fstat(file.fileno()).st_uid == owner:
            return
    if directories:
        raise ServerError(f"the data in {data_dir} belongs to user {owner}: run Spanhouse as that user, not as root")
    logger.warning("running as root in %s, so its owner (user %d) cannot use the new data", data_dir, owner)
