"""What a query asks the collector of its process about acknowledged data that is not stored yet, and the answer."""

import math
from collections.abc import Collection
from typing import NamedTuple


class Need(NamedTuple):
    """The data that can change the answer of a query.

    tenant: None for all.
    until: if given, only the data before these unix nanoseconds.
    trace_ids: if given, only these traces. An id can be a prefix.
    is_live: whether the client polls, and has asked not to wait for a steady flow.
    asked_at: when the request began, by the monotonic clock. Data that arrives later is not needed.
    """

    signals: Collection[str]
    tenant: str | None = None
    until: int | None = None
    trace_ids: Collection[bytes] = ()
    is_live: bool = False
    asked_at: float = math.inf


class Unstored(NamedTuple):
    """The state of the needed data after a wait.

    was_found: whether any of it was not stored before the wait.
    since: when the oldest part arrived that is still not stored, in unix nanoseconds; None if there is none.
    is_overdue: whether such a part has outlasted the wait, or is behind a backlog.
    """

    was_found: bool = False
    since: int | None = None
    is_overdue: bool = False

    @classmethod
    def total(cls, parts: Collection[Unstored]) -> Unstored:
        since = min((part.since for part in parts if part.since is not None), default=None)
        return cls(any(part.was_found for part in parts), since, any(part.is_overdue for part in parts))
