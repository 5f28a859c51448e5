"""How late the spans of each service usually arrive, as they do behind tail sampling. Times are seconds."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

import anyio
from spanhouse_query.interface.tenant_data import SPANS_IN_RANGE, Reader, TimeRange, range_parameters
from spanhouse_runtime.units import MINUTE_NS, MINUTE_S, SECOND_NS

MAX_DELAY = 5 * MINUTE_S
"""Spans that arrive later than this are imported history."""
_MAX_SECONDS = 5

_SQL = f"""
SELECT service, quantiles(0.1, 0.9)(dateDiff('second', ts, arrived) AS delay) AS seconds FROM spans_v2
WHERE {SPANS_IN_RANGE} AND service IN {{services:Array(String)}} AND delay BETWEEN 0 AND {MAX_DELAY}
GROUP BY service
"""


class Delay(NamedTuple):
    """The delay of the first and of the last spans. They differ if the exporter sends rare batches."""

    shortest: float = 0
    longest: float = 0


async def read_delays(reader: Reader, services: Collection[str]) -> Mapping[str, Delay]:
    """Return the delays of services whose data seems to be missing, or none if that takes too long for an alert."""
    names = sorted(set(services))

    async def load() -> dict[str, Delay]:
        recent = range_parameters(TimeRange(reader.now - 3 * MAX_DELAY * SECOND_NS, reader.now))
        with anyio.move_on_after(_MAX_SECONDS):
            return {row["service"]: Delay(*row["seconds"]) for row in await reader.rows(_SQL, recent, services=names)}
        return {}

    return await reader.cache.read("delays of spans", load, version=(reader.now // MINUTE_NS, *names))
