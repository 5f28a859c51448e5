"""Whether spans were added to the past, so that what was learned from it is outdated. Times are unix seconds."""

from functools import partial

from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import DAY_S, SECOND_MS, SECOND_NS

from spanhouse_detection.measure.delays import MAX_DELAY
from spanhouse_detection.measure.request_metrics import read_metrics_version
from spanhouse_detection.measure.rows import CALLS, MESSAGES, REQUEST_METRICS, Source

IMPORT_SECONDS = 90
"""An import may still be under way for so long after its last spans."""

# Corrections change the past too, but add no spans.
_LAST_IMPORT_SQL = f"""
SELECT toUnixTimestamp64Milli(max(stored)) AS at, toUnixTimestamp64Milli(maxIf(stored, spans > 0)) AS added_at
FROM arrivals
WHERE tenant = {{tenant:String}} AND stored > now() - {DAY_S} AND minute < arrived - {{age:UInt32}}
"""
_LAST_ROLLED_UP_IMPORT_SQL = f"""{_LAST_IMPORT_SQL}
    AND call_spans > 0 AND stored < fromUnixTimestamp64Milli((SELECT max(version) FROM edge_progress)::Int64)
"""
# A collector that works off its WAL stores spans long after their arrival.
_IMPORTED_MINUTES_SQL = f"""
SELECT DISTINCT toUnixTimestamp(minute) AS start FROM arrivals
WHERE tenant = {{tenant:String}} AND minute BETWEEN {{now:UInt32}} - {DAY_S} AND {{now:UInt32}} - {MAX_DELAY}
    AND spans > 0 AND arrayExists(time -> abs(time::Int64 - {{now:UInt32}}) < {IMPORT_SECONDS}, [arrived, stored])
"""


async def read_version(reader: Reader, start: int, end: int, age: int) -> int:
    """Return a number that changes if spans are added to a period. It may ignore those that are less than `age` old."""
    if reader.store.is_embedded:
        return reader.store.red_write_count(start * SECOND_NS, end * SECOND_NS) or 0
    return await _read_last_import(reader, age, "at")


async def read_source_version(reader: Reader, source: Source, start: int, end: int, age: int) -> int:
    """Do the same for the rows of a source. Those of calls change again when the rollup has found the new spans."""
    if source is REQUEST_METRICS:
        return await read_metrics_version(reader, end, age)
    version = await read_version(reader, start, end, age)
    if source not in (CALLS, MESSAGES):
        return version
    (row,) = await reader.cached_rows(["edge_progress"], _LAST_ROLLED_UP_IMPORT_SQL, age=age)
    return version + int(row["at"])


async def is_importing(reader: Reader, age: int) -> bool:
    """Return whether spans that were older than `age` have just been stored."""
    added_at = await _read_last_import(reader, age, "added_at")
    return abs(reader.now / SECOND_NS - added_at / SECOND_MS) < IMPORT_SECONDS


async def is_any_minute_imported(reader: Reader, start: int, end: int) -> bool:
    """Return whether a past minute of a period has just got spans."""
    load = partial(reader.rows, _IMPORTED_MINUTES_SQL, now=reader.now // SECOND_NS)
    return any(start <= row["start"] < end for row in await reader.cache.read("imported", load, version=reader.now))


async def _read_last_import(reader: Reader, age: int, column: str) -> int:
    key = "last import", age
    (row,) = await reader.cache.read(key, lambda: reader.rows(_LAST_IMPORT_SQL, age=age), version=reader.now)
    return int(row[column])
