"""Checks of the native module, the memory and the data directory before a server starts."""

import logging
import os
import tempfile
from pathlib import Path

from spanhouse_runtime.resources import own_resources
from spanhouse_storage import DataDirectory, StoreError
from spanhouse_storage.ingest import native

from spanhouse_server.configuration.settings import NO_HOME, Settings
from spanhouse_server.configuration.sizing import memory_warnings
from spanhouse_server.errors import ConfigurationError, ServerError

logger = logging.getLogger("spanhouse")


def check_start(settings: Settings, *, uses_data_dir: bool) -> None:
    """Log what endangers the server. Raises ServerError if it must not start."""
    try:
        native.require_module()
    except StoreError as error:
        raise ServerError(str(error)) from error
    for warning in memory_warnings(settings, own_resources()):
        logger.warning("%s", warning)
    if not uses_data_dir:
        return
    if settings.data_dir.is_relative_to(NO_HOME):
        raise ConfigurationError("this user has no home directory for the data; choose a directory with --data-dir")
    data = DataDirectory(settings.data_dir)
    try:
        data.require_access()
    except StoreError as error:
        raise ServerError(str(error)) from error
    if os.geteuid() == 0 and data.path.is_dir():
        _check_owner(data.path, [path for path in (data.engine, data.log) if path.exists()])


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
