"""Repair of metrics whose points were stored while `metric_series_mv` was disconnected.

The labels of a series cannot be computed from its points. But the points have its id, so they are found as soon as
the series is sent again. What remains is the time of its first point, and its rollups, which depend on its type.
"""

# ruff: noqa: S608 - only constants are inserted into statements

from collections.abc import Callable
from dataclasses import dataclass

from spanhouse_storage.store import Store

_TABLES = ("metric_numbers", "metric_histograms", "metric_exponential_histograms", "metric_summaries")
_CREATED = "SELECT toRelativeDayNum(min(applied_at)) AS day FROM schema_migrations"
_DAYS = "SELECT DISTINCT day FROM ({}) WHERE day <= toRelativeDayNum(now('UTC')) ORDER BY day".format(
    " UNION ALL ".join(f"SELECT DISTINCT toRelativeDayNum(toDate(ts)) AS day FROM {table}" for table in _TABLES)
)
_POINTS = " UNION ALL ".join(
    f"""SELECT tenant, metric, series, min(ts) AS first, groupUniqArray(intDiv(toUnixTimestamp64Milli(ts) + 3599999,
    3600000)) AS hours FROM {table} WHERE toDate(ts) = toDate({{day:UInt16}}) GROUP BY tenant, metric, series"""
    for table in _TABLES
)
# The view takes `first_seen` from any point of an insert, so it may be a little late.
_AFFECTED = f"""
SELECT tenant, metric, series, first, hours, NOT is_known AS is_unknown FROM ({_POINTS}) AS p
LEFT JOIN (SELECT tenant, series, min(first_seen) AS since, true AS is_known FROM metric_series GROUP BY ALL) AS s
USING (tenant, series)
WHERE is_unknown OR first < since - INTERVAL 1 MINUTE
"""
_COUNT = f"SELECT countIf(NOT is_unknown) AS known, countIf(is_unknown) AS unknown FROM ({_AFFECTED})"
# An hour stays due until its time of arrival has passed. So senders have five minutes to send unknown series again.
_ROLL_UP_AGAIN = f"""
INSERT INTO metric_arrivals (tenant, until, arrived)
SELECT tenant, toDateTime(arrayJoin(hours) * 3600, 'UTC') AS until, now64(3) + toIntervalMinute(5 * max(is_unknown))
FROM ({_AFFECTED}) GROUP BY tenant, until
"""
_SET_FIRST_SEEN = f"""
INSERT INTO metric_series
SELECT s.* REPLACE (a.first AS first_seen) FROM metric_series AS s
JOIN (SELECT tenant, series, first FROM ({_AFFECTED}) WHERE NOT is_unknown) AS a USING (tenant, series)
"""


@dataclass(frozen=True, slots=True)
class SeriesRepair:
    """The result of repairing the table of metric series.

    known: series that were completed.
    unknown: the greatest number of series of a day that have no labels.
    """

    known: int
    unknown: int


def repair_series(store: Store, before_step: Callable[[], None], *, all_days: bool) -> SeriesRepair:
    """Complete the series that have earlier points, and let the rollup of metrics repeat their hours.

    all_days: otherwise, the search ends at the first intact day after the creation of the database.
    """
    created = store.rows(_CREATED)[0]["day"]
    affected_days, unknown = [], 0
    for day in store.rows(_DAYS):
        before_step()
        (series,) = store.rows(_COUNT, day)
        if series["known"] or series["unknown"]:
            store.command(_ROLL_UP_AGAIN, day)
            affected_days.append(day)
            unknown = max(unknown, series["unknown"])
        elif day["day"] > created and not all_days:
            break
    known = 0
    for day in reversed(affected_days):  # an earlier `first_seen` hides the later days from a repetition
        before_step()
        known = max(known, store.rows(_COUNT, day)[0]["known"])
        store.command(_SET_FIRST_SEEN, day)
    return SeriesRepair(known, unknown)
