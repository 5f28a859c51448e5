"""The option `default_max_data_size`, which limits new stores only.

A Helm chart cannot tell an installation from an upgrade if another tool applies its output. The data directory can.
"""

import logging
import shutil
from contextlib import suppress
from dataclasses import replace

from spanhouse_runtime.units import format_size
from spanhouse_storage import DataDirectory

from spanhouse_server.configuration.settings import MIB, Settings

logger = logging.getLogger("spanhouse")


def apply_default_size_limit(settings: Settings, data: DataDirectory) -> Settings:
    """Return the settings with the default as `max_data_size`, if the store has had it at every start."""
    default = settings.default_max_data_size
    if default is None or not settings.embedded:
        with suppress(OSError):
            data.size_limit_marker.unlink()
        return settings
    if data.has_database() and not data.size_limit_marker.exists():
        logger.warning(
            "the store has no size limit, because it has run without default_max_data_size; "
            "set max_data_size to a size, or to off"
        )
        return settings
    with suppress(OSError):  # on a full disk, the next start warns
        data.size_limit_marker.touch(mode=0o600)
    is_share = isinstance(default, float)
    limit = int(default * shutil.disk_usage(data.path).total) // MIB * MIB if is_share else int(default)
    logger.info("the oldest spans and logs are deleted when the store exceeds %s", format_size(limit))
    return replace(settings, max_data_size=limit)
