"""Rows of earlier days and weeks, which are read once and then cached. Times are unix seconds."""

from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_S, HOUR_S

from spanhouse_detection.measure.imports import read_source_version
from spanhouse_detection.measure.rows import Rows, Source, read_rows

EARLIER_DAYS = tuple(days * DAY_S for days in (1, 2, 3, 4))
"""How long ago the days are that are compared. At least two of them are working days."""
EARLIER_WEEKS = tuple(weeks * 7 * DAY_S for weeks in (1, 2, 3))
"""Of three weeks, one may have had a holiday or an outage."""
IMPORT_AGE = HOUR_S


async def read_earlier_rows(
    context: RequestContext, source: Source, periods: range, judged_at: int, nodes: frozenset[str] = frozenset()
) -> Rows:
    """Return rows whose requests are defined as those at the time with which they are compared."""
    periods = range(max(periods.start, 0), max(periods.stop, 0), periods.step)
    if not periods:
        return Rows.empty(source)
    reader = context.reader
    version = await read_source_version(reader, source, periods.start, periods.stop, IMPORT_AGE)
    key = "earlier rows", source, periods, nodes
    return await reader.cache.read(key, lambda: read_rows(context, source, periods, nodes, judged_at), version=version)
