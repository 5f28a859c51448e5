"""The file with the highest epoch that a member knows, so that epochs keep growing after all members restart."""

import asyncio
import logging
from pathlib import Path

from spanhouse_runtime.durable_files import write_durably

logger = logging.getLogger("spanhouse")


class EpochFile:
    """Errors are only logged: votes alone prevent two primaries, and a full disk must not stop notifications.

    epoch: the one on the disk.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self.epoch = self._failed_epoch = 0
        try:
            self.epoch = int(path.read_bytes())
        except FileNotFoundError:
            pass
        except (OSError, ValueError) as error:
            logger.warning("cannot read %s, taking the epoch from the other members: %s", path, error)

    async def save(self, epoch: int) -> None:
        if epoch > self.epoch:
            try:
                await asyncio.to_thread(write_durably, self._path, [b"%d\n" % epoch])
                self.epoch = epoch
            except OSError as error:
                if epoch != self._failed_epoch:
                    logger.warning("cannot write to %s, voting nevertheless: %s", self._path, error.strerror)
                self._failed_epoch = epoch
