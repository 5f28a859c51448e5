"""Services that have no requests for five minutes, although they usually have some at this time of the week.

Take an office that works from 9 to 17 o'clock, and has not started on this Monday. At 11:20, these hours count:

                   10:00    11:00    12:00     in five minutes
    last Monday    1,900    1,800    1,500     125
    two weeks ago      0        0        0       0     a holiday
    three weeks    2,000    2,100    1,700     142

The value is their median, 125. The hours before and after must have been busy from start to end, because daylight
saving time moves the working day. Without a week, yesterday stands in, but only for a service that also works at night.
Times are unix seconds.
"""

from collections.abc import Mapping
from statistics import median_low
from typing import NamedTuple

import numpy as np
from spanhouse_query.interface.metric_sources import drop_empty
from spanhouse_query.interface.series import Budget, Labels, Matrix
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S, SECOND_MS

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.compare.volume import Traffic
from spanhouse_detection.measure.activity import Activity
from spanhouse_detection.measure.earlier_rows import EARLIER_DAYS, EARLIER_WEEKS, IMPORT_AGE
from spanhouse_detection.measure.imports import is_importing, read_version
from spanhouse_detection.measure.rows import OUTCOMES, Key

_SILENT_WINDOW = 5 * MINUTE_S
_NIGHT = 12 * HOUR_S
_LONGEST_PAUSE = EARLIER_DAYS[-1]
"""A service that has been silent for longer than a long weekend is not expected any more."""


class _Expectation(NamedTuple):
    """busy_at: an hour that had these requests. is_weekly: whether earlier weeks show them, and not only yesterday."""

    requests: float
    busy_at: int
    is_weekly: bool


async def read_silence(inquiry: Inquiry) -> Matrix:
    """Return the usual requests of five minutes for silent services. An alert lasts until its service has a request."""
    ends = (inquiry.steps.instants // SECOND_MS // MINUTE_S * MINUTE_S).tolist()
    minutes = range(max(ends[0] - _SILENT_WINDOW, 0), max(ends[-1] + MINUTE_S, 0), MINUTE_S)
    rows = await inquiry.rows.read(inquiry.context, OUTCOMES, minutes)
    firing = [alert for alert in inquiry.own_alerts if not _is_retired(inquiry, alert.labels, alert.since)]
    silent = {_key_of(alert.labels): 0.0 for alert in firing}
    watched = dict.fromkeys([*rows.keys[:1], *(_key_of(alert.labels) for alert in inquiry.alerts)])
    samples = []
    for end in ends:
        is_recent = (rows.start >= end - _SILENT_WINDOW) & (rows.start <= end)
        active = {rows.keys[number] for number in np.unique(rows.series[is_recent]).tolist()}
        hour, is_alone = end // HOUR_S * HOUR_S, not (is_recent & (rows.start >= end - 2 * MINUTE_S)).any()
        expected = await _read_expectations(inquiry.context, hour)
        silent = {key: value for key, value in silent.items() if key not in active}
        for key in expected.keys() - active:
            if key in silent or await _is_missed(inquiry, key, hour, expected[key], is_alone=is_alone):
                silent[key] = expected[key].requests
        watched |= dict.fromkeys(silent)
        Budget().check_cells(len(watched), len(ends))
        samples.append(dict.fromkeys(active & watched.keys(), np.nan) | silent)

    matrix, numbers = Matrix.blank(list(map(_label, watched)), len(ends)), {key: row for row, key in enumerate(watched)}
    for step, values in enumerate(samples):
        for key, value in values.items():
            matrix.values[numbers[key], step], matrix.present[numbers[key], step] = value, True
    return matrix


async def find_busy_hour(context: RequestContext, labels: Labels, at: int, min_requests: float = 0) -> int | None:
    """Return an earlier hour because of which requests are expected at a time. min_requests: in five minutes."""
    expected = (await _read_expectations(context, at // HOUR_S * HOUR_S)).get(_key_of(labels))
    return expected.busy_at if expected and expected.requests >= min_requests else None


async def _is_missed(inquiry: Inquiry, key: Key, hour: int, expected: _Expectation, *, is_alone: bool) -> bool:
    """Return whether a silence becomes unusual. is_alone: whether no other service has requests either."""
    if expected.requests < (inquiry.size or 0) or _is_retired(inquiry, _label(key), expected.busy_at):
        return False
    activity = Activity(inquiry.context, hour)
    if await _was_missed_yesterday(activity, key, expected):
        return False
    if not is_alone:
        return True
    # A short gap of all spans is a collapse of traffic, and an import has not reached the present yet.
    if not expected.is_weekly or await is_importing(inquiry.context.reader, IMPORT_AGE):
        return False
    return not (await activity.read_hour(key, hour - HOUR_S)).requests


async def _was_missed_yesterday(activity: Activity, key: Key, expected: _Expectation) -> bool:
    """Return whether a silence has had its alert. So a service that was removed is reported once."""
    if (await activity.read_lives())[key].last > activity.hour - DAY_S:
        return False
    today = range(activity.hour // DAY_S * DAY_S, activity.hour, HOUR_S)
    has_returned = any([(await activity.read_hour(key, start)).requests for start in today])
    return not has_returned and await _count(activity, key, expected.busy_at - DAY_S) > 0


def _is_retired(inquiry: Inquiry, labels: Labels, since: int) -> bool:
    levels = (level for level in inquiry.levels if level.family == Traffic.family)
    return any(level.at >= since and level.applies_to(labels) for level in levels)


async def _read_expectations(context: RequestContext, hour: int) -> Mapping[Key, _Expectation]:
    async def load() -> dict[Key, _Expectation]:
        activity = Activity(context, hour)
        lives = await activity.read_lives()
        keys = [key for key, life in lives.items() if life.last > hour - _LONGEST_PAUSE]
        return {key: expected for key in keys if (expected := await _expect(activity, key)).requests}

    start = max(hour - EARLIER_WEEKS[-1] - 2 * DAY_S, 0)
    version = hour, await read_version(context.reader, start, max(hour - _NIGHT + HOUR_S, start), IMPORT_AGE)
    return await context.reader.cache.read("expected requests", load, version=version)


async def _expect(activity: Activity, key: Key) -> _Expectation:
    hours = [activity.hour - age for age in EARLIER_WEEKS]
    if known := [hour for hour in hours if await activity.has_existed(key, hour - HOUR_S + _SILENT_WINDOW)]:
        return median_low([_Expectation(await _count(activity, key, hour), hour, is_weekly=True) for hour in known])
    yesterday = activity.hour - DAY_S
    night = [await activity.read_hour(key, activity.hour - _NIGHT - shift) for shift in (0, HOUR_S)]
    works_at_night = any(hour.requests for hour in night)
    return _Expectation(await _count(activity, key, yesterday) * works_at_night, yesterday, is_weekly=False)


async def _count(activity: Activity, key: Key, start: int) -> float:
    """Return the requests of five minutes in the weakest of an hour and its neighbours, or 0 if they had a pause."""
    hours = [await activity.read_hour(key, start + shift) for shift in (-HOUR_S, 0, HOUR_S)]
    if any(hour.begins_late or hour.ends_early for hour in hours):
        return 0
    return min(hour.requests for hour in hours) * _SILENT_WINDOW / HOUR_S


def _key_of(labels: Labels) -> Key:
    return labels.get("service", ""), labels.get("environment", "")


def _label(key: Key) -> Labels:
    return drop_empty(service=key[0], environment=key[1])
