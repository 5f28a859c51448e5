"""The file with the highest epoch that a member knows, so that epochs keep growing after all members restart."""

from __future__ import annotations

import asyncio
import logging
import os
from pathlib import Path

logger = logging.getLogger("spanhouse")


class EpochFile:
    """Errors are only logged: votes alone prevent two primaries, and a full disk must not stop notifications."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.epoch = 0
        try:
            self.epoch = int(path.read_bytes())
        except FileNotFoundError:
            pass
        except (OSError, ValueError) as error:
            logger.warning("cannot read %s, taking the epoch from the other members: %s", path, error)

    async def save(self, epoch: int) -> None:
        if epoch > self.epoch:
            self.epoch = epoch
            try:
                await asyncio.to_thread(self._write, epoch)
            except OSError as error:
                logger.warning("cannot write to %s, voting nevertheless: %s", self._path, error.strerror)

    def _write(self, epoch: int) -> None:
        temporary = self._path.with_suffix(".new")
        with temporary.open("w") as file:
            file.write(f"{epoch}\n")
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(self._path)
