"""The points that were dropped because their metric had too many series. Answers about such a metric say so."""

from collections import Counter
from collections.abc import Iterable
from functools import partial

from spanhouse_runtime.units import HOUR_MS, SECOND_NS

from spanhouse_query.store_access.reader import Reader

_MAX_AGE = 15 * SECOND_NS
_SQL = """
SELECT metric, toUnixTimestamp(hour) * 1000 AS start, sum(points) AS refused FROM metric_refused
WHERE tenant = {tenant:String} GROUP BY metric, hour
"""


async def count_refusals(reader: Reader, start: int, end: int) -> Counter[str]:
    """Return the dropped points of each metric, in the hours of a range in unix milliseconds."""
    version = reader.store.write_count("metric_refused")
    if version is None:
        version = reader.now // _MAX_AGE
    counts = Counter[str]()
    for row in await reader.cache.read("refused points", partial(reader.few_rows, _SQL, {}), version=version):
        if start - HOUR_MS < row["start"] <= end:
            counts[row["metric"]] += row["refused"]
    return counts


async def note_refusals(reader: Reader, metrics: Iterable[str], start: int, end: int) -> None:
    """Set `meta.refused` for the metric that has lost the most points in a range in unix milliseconds."""
    counts = await count_refusals(reader, start, end)
    metric = max(metrics, key=counts.__getitem__)
    if counts[metric]:
        reader.refusal = describe_refusal(metric, counts[metric])


def describe_refusal(metric: str, points: int) -> str:
    return (
        f"{metric} has reached the limit max_series, so points of new series were dropped: {points:,} in the hours of "
        "this range. Its services with the most series should send fewer attributes."
    )
