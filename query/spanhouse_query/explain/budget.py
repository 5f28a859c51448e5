"""The time that an explanation may take. A step that is late is left out, and the answer says so."""

import time
from collections.abc import Coroutine, Iterable
from typing import Any

from spanhouse_storage import QueryTimeout

from spanhouse_query.explain.omissions import Step
from spanhouse_query.store_access.computation_queue import TooManyComputations
from spanhouse_query.store_access.compute_budget import seconds_left, within_seconds

# The rest is for the response, and for the further queries of an incident.
_SHARE_OF_DEADLINE = 0.8


class Budget:
    """Divides the time of the current request among steps. omitted: the steps that were late."""

    def __init__(self, omitted: Iterable[Step] = ()) -> None:
        self.omitted = set(omitted)
        self._end = time.monotonic() + _SHARE_OF_DEADLINE * seconds_left()

    @property
    def seconds_left(self) -> float:
        return max(0, self._end - time.monotonic())

    async def attempt[Result](
        self, step: Step | None, work: Coroutine[Any, Any, Result], share: float = 0.5
    ) -> Result | None:
        """Return the result of a step, or None if it needs more than a share of the remaining time."""
        try:
            return await within_seconds(share * self.seconds_left, work)
        except TimeoutError, QueryTimeout, TooManyComputations:
            self.omitted |= {step} if step else set()
            return None
