"""The rows of some requests in rollups, which are kept between rounds. Times are unix seconds."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.groups import group_rows
from spanhouse_query.interface.metric_sources import drop_empty
from spanhouse_query.interface.rollups import DAY_TIER, IS_NO_CHECK, RedSource, RequestView, Tier, select_red_source
from spanhouse_query.interface.series import Labels
from spanhouse_query.interface.tenant_data import Reader, RequestContext, TimeRange
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S, SECOND_MS, SECOND_NS
from spanhouse_storage.columns import Names, columns_of

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.compare.series_index import Level
from spanhouse_detection.measure.delays import MAX_DELAY
from spanhouse_detection.measure.imports import read_version
from spanhouse_detection.measure.rows import Key

_LABELS = ("service", "environment", "request")
_COLUMNS = {
    "first": "min(r.first_seen)::Float64",
    "last": "max(r.last_seen)::Float64",
    "requests": "sum(r.requests)",
    "errors": "sum(r.errors)",
    "longest": "max(r.duration_max) / 1e9",
}
_ROW = np.dtype([(name, np.float64) for name in _COLUMNS])
type Activity = NDArray[np.void]
"""The `_COLUMNS` for each minute, hour or day with requests, in the order of time. A long span counts at its end."""

NO_ACTIVITY: Activity = np.empty(0, _ROW)

_DAYS_BY_HOUR = 9
"""Enough to compare a night with that of the previous week."""
_UNSETTLED = MAX_DELAY + MINUTE_S
_MAX_PAUSE = 10 * MINUTE_S
_IMPORTED_HISTORY = 14 * DAY_S
"""An import of only older spans counts from the next hour on."""


class Activities(dict[Key, Activity]):
    """Rows by service, environment and request, with a size for the cache."""

    @property
    def nbytes(self) -> int:
        return sum(rows.nbytes for rows in self.values())


class Selection(NamedTuple):
    """condition: SQL for a row `r`. history: how far back to read. by_minute: how much of that is read by minute."""

    condition: str
    history: int
    by_minute: int


@dataclass(slots=True)
class Ledger:
    """The selected rows. A round reads only its last minutes. All are read again each hour, and after an import.

    since: the first step that it has served.
    settled: the time before which the rows are complete.
    version: a number that changes if spans are added before that time.
    imports: how many readings in a row were due to an import. Some senders always have a few very late spans.
    is_stale: whether it lacks an import.
    rests_until: set by a measure that needs no new rows before this step. is_resting: whether the round has read none.
    """

    since: int = 0
    settled: int = 0
    version: int = 0
    imports: int = 0
    is_stale: bool = False
    rests_until: float = 0
    is_resting: bool = False
    series: dict[Key, Activity] = field(default_factory=dict)

    @classmethod
    async def read(cls, inquiry: Inquiry, selection: Selection) -> Ledger:
        context, (first, last) = inquiry.context, (inquiry.steps.instants[[0, -1]] // SECOND_MS).tolist()
        end = (last // MINUTE_S + 1) * MINUTE_S
        ledger: Ledger = inquiry.checkpoint.memory.get("ledger") or cls()
        is_current = bool(ledger.since) and ledger.since <= first < ledger.since + HOUR_S
        if is_current and ledger.version != await ledger._read_version(context.reader, ledger.settled):
            ledger.is_stale = True
        pause = min(ledger.imports * MINUTE_S, _MAX_PAUSE)
        if not is_current or (ledger.is_stale and first >= ledger.since + pause):
            start = (first - selection.history) // HOUR_S * HOUR_S
            ledger = cls(first, start, imports=(ledger.imports + 1) * ledger.is_stale)
        ledger.is_resting = last < ledger.rests_until
        if ledger.is_resting:
            return ledger
        settled = max(ledger.settled, end - MINUTE_S - _UNSETTLED)
        version = await ledger._read_version(context.reader, settled)
        if ledger.settled < min(end, inquiry.rows.newest):
            await ledger._extend(inquiry, selection, end)
        ledger.settled, ledger.version, inquiry.checkpoint.memory["ledger"] = settled, version, ledger
        return ledger

    def rest(self, time: float, period: int, due: Iterable[float] = ()) -> None:
        """Read nothing before the next multiple of a period, so that measures wake up together, or a due time."""
        self.rests_until = min([(time // period + 1) * period, *(at for at in due if at > time)])

    async def _read_version(self, reader: Reader, end: int) -> int:
        start = (self.since - _IMPORTED_HISTORY) // MINUTE_S * MINUTE_S
        return await read_version(reader, start, end, _UNSETTLED + MINUTE_S)

    async def _extend(self, inquiry: Inquiry, selection: Selection, end: int) -> None:
        reader, period = inquiry.context.reader, (self.settled, end, self.since - selection.by_minute)
        load = partial(read_activity, inquiry.context, selection.condition, *period)
        # The rules of one round share what they read.
        series = await reader.cache.read(selection, load, version=(reader.now, period) if inquiry.rows.shares else None)
        for key, rows in series.items():
            known = self.series.get(key, NO_ACTIVITY)
            self.series[key] = np.concatenate([known[: known["first"].searchsorted(self.settled)], rows], dtype=_ROW)


async def select_rollups(context: RequestContext, start: int, end: int, minutes_from: int) -> RedSource:
    """Return the rows of a range: by minute from `minutes_from` on, and before that by hour and by day."""

    def is_usable(tier: Tier, period: int) -> bool:
        return (period + tier.unit) // SECOND_NS <= minutes_from - (tier is DAY_TIER) * _DAYS_BY_HOUR * DAY_S

    time_range = TimeRange(max(start, 0) * SECOND_NS, max(end, 0) * SECOND_NS)
    view = await RequestView.read(context, time_range)
    return view.of_rollups(
        select_red_source(time_range, context.settings.retention, context.reader.now, usable=is_usable)
    )


async def read_activity(
    context: RequestContext, condition: str, start: int, end: int, minutes_from: int, **parameters: Any
) -> Activities:
    red = await select_rollups(context, start, end, minutes_from)
    sql = f"""
SELECT
    {", ".join(f"toLowCardinality(r.{name}) AS {name}" for name in _LABELS)},
    {", ".join(f"{column} AS {name}" for name, column in _COLUMNS.items())}
FROM ({red.sql}
) AS r
WHERE r.entry AND {IS_NO_CHECK} AND {condition}
GROUP BY r.start, {", ".join(_LABELS)}
ORDER BY first
"""
    names = Names()
    answer = await context.reader.raw(sql, output="Native", **red.parameters, **parameters)
    if not (columns := columns_of(answer, names)):
        return Activities()
    series, first = group_rows(*(columns[name] for name in _LABELS))
    rows, texts = np.empty(len(series), _ROW), list(names)
    for name in _COLUMNS:
        rows[name] = columns[name]
    keys = zip(*([texts[number] for number in columns[name][first].tolist()] for name in _LABELS), strict=True)
    parts = np.split(rows[np.argsort(series, kind="stable")], np.cumsum(np.bincount(series))[:-1])
    return Activities(zip(keys, parts, strict=True))


def to_labels(key: Key) -> Labels:
    return drop_empty(**dict(zip(_LABELS, key, strict=True)))


def list_alerts(inquiry: Inquiry) -> dict[Key, int]:
    """Return when the alert of each series began."""
    return {tuple(alert.labels.get(name, "") for name in _LABELS): alert.since for alert in inquiry.own_alerts}


def find_acceptance(levels: Iterable[Level], family: str, key: Key) -> int:
    """Return when a user last accepted the level of a series, or 0. Its alert and its history end there."""
    return max((level.at for level in levels if level.family == family and level.applies_to(to_labels(key))), default=0)
