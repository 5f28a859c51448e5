"""What the lists of the native API share: a time range, and records from memory or from the history."""

from collections.abc import Callable, Hashable
from operator import attrgetter
from typing import Self

from anyio import to_thread
from pydantic import Field, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_query.interface.endpoints import Instant, Limit, ListMeta, Parameters, list_meta
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.records.record import Record
from spanhouse_alerting.service import Alerting

MAX_VERSIONS = 20_000
"""The most versions of records that one query reads from the history."""


class ListParameters(Parameters):
    from_: Instant | None = Field(
        None,
        alias="from",
        description="Start of a time range in the history. Without it, the response has what is current or has ended "
        "in the last hour.",
    )
    to: Instant | None = Field(None, description="End of the time range. The default is now.")
    limit: Limit = 200

    @model_validator(mode="after")
    def _check_order(self) -> Self:
        if self.to is not None and (self.from_ is None or self.from_ >= self.to):
            raise PydanticCustomError("range", "to needs an earlier from", {"parameter": "from"})
        return self

    @property
    def earliest(self) -> int | None:
        return self.from_

    def overlaps(self, start: int, end: int | None) -> bool:
        """Return whether a period in milliseconds overlaps the time range. Without a range, all periods do."""
        begins_in_time = self.to is None or start * MILLISECOND_NS < self.to
        return begins_in_time and (self.from_ is None or end is None or end * MILLISECOND_NS >= self.from_)


async def list_records[R: Record](
    alerting: Alerting,
    tenant: str,
    record_type: type[R],
    parameters: ListParameters,
    *,
    period: Callable[[R], tuple[int, int | None]],
    includes: Callable[[R], bool],
    order: Callable[[R], tuple[int | str, ...]],
    identity: Callable[[R], Hashable] = attrgetter("key"),
) -> tuple[list[R], ListMeta]:
    """Return the first of the current records, or of those in the time range.

    identity: of the versions that have the same one, only the last counts. A worker thread calls the functions.
    """
    versions: list[tuple[int, R]] = []
    if parameters.from_ is not None:
        until = alerting.clock() if parameters.to is None else parameters.to // MILLISECOND_NS
        since = parameters.from_ // MILLISECOND_NS
        versions = await alerting.journal.history(tenant, record_type, since, until, limit=MAX_VERSIONS)
    records = (*(record for _, record in versions), *alerting.state(tenant)[record_type].values())

    def select() -> list[R]:
        latest = {identity(record): record for record in records}.values()
        return sorted((item for item in latest if parameters.overlaps(*period(item)) and includes(item)), key=order)

    selected = await to_thread.run_sync(select)
    meta = list_meta(selected, parameters.limit, is_incomplete=len(versions) >= MAX_VERSIONS)
    return selected[: parameters.limit], meta
