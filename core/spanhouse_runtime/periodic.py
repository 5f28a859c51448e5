"""Background work that continues after errors."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass

logger = logging.getLogger("spanhouse")


class OperationalError(Exception):
    """An error that is no bug, such as an unavailable database. Its message is written for operators."""


@dataclass(slots=True)
class Job:
    """Work that is tried again after any error. Of consecutive failures, only the first is logged.

    task: what the work does, such as "read the checks".
    log_fields: added to the log message.
    silent_errors: failures that are not logged.
    """

    task: str
    work: Callable[[], Awaitable[object]]
    log_fields: Mapping[str, object] | None = None
    silent_errors: tuple[type[Exception], ...] = ()
    is_failing: bool = False

    async def attempt(self) -> bool:
        """Do the work once, and return whether it succeeded."""
        try:
            await self.work()
        except self.silent_errors:
            return False
        except Exception as error:
            if not self.is_failing:
                is_bug = not isinstance(error, OperationalError | OSError)  # includes TimeoutError
                level, reason = logging.ERROR if is_bug else logging.WARNING, str(error) or type(error).__name__
                logger.log(level, "cannot %s, retrying: %s", self.task, reason, exc_info=is_bug, extra=self.log_fields)
            self.is_failing = True
        else:
            self.is_failing = False
        return not self.is_failing

    async def repeat(self, seconds: float, *, delay: float = 0) -> None:
        """Start the work at an interval until the task is cancelled. Each pause is at least half of the interval."""
        await asyncio.sleep(delay)
        while True:
            start = time.monotonic()
            await self.attempt()
            await asyncio.sleep(max(seconds / 2, start + seconds - time.monotonic()))
