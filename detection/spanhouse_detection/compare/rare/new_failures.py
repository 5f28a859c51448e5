"""Quiet routes whose requests fail with an exception that is new. Times are unix seconds.

Let a route have 40 requests in twelve minutes, and then let 8 of 20 fail in six minutes. These counts alone prove too
little, because they could be one of the bursts that any service has. But the failures lie in at least four minutes, so
they are no short burst. Only 12 requests have succeeded instead of the usual 20, so the failures have not come on top,
as the retries of one client do. Only then are spans read. If the failures share a new exception, the alert begins. It
ends when the latest requests hardly fail.
"""

import math
from collections.abc import Mapping

import numpy as np
from spanhouse_query.interface.series import Budget, Floats, Matrix
from spanhouse_runtime.units import HOUR_S, MINUTE_S, SECOND_MS

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.compare.rare.activity import (
    NO_ACTIVITY,
    Activity,
    Ledger,
    Selection,
    find_acceptance,
    list_alerts,
    read_activity,
    to_labels,
)
from spanhouse_detection.compare.rare.exceptions import MIN_MINUTES, has_new_exception
from spanhouse_detection.measure.delays import MAX_DELAY
from spanhouse_detection.measure.rows import Key

_WINDOW, _BASELINE = 30 * MINUTE_S, HOUR_S
_HISTORY = _WINDOW + _BASELINE
# Routes with more requests in a minute soon prove their failures by the counts alone.
_FAILING_MINUTES = Selection("r.errors > 0.05 * r.requests AND r.spans <= 30", _HISTORY, _HISTORY + HOUR_S)
_OF_ROUTES = "r.service IN {services:Array(String)} AND concat(r.service, r.request) IN {routes:Array(String)}"
_MIN_RISE = 3
_MIN_USUAL_SUCCESSES = 10
_RECOVERY_REQUESTS, _RECOVERY_SECONDS = 20, 5 * MINUTE_S
_STEPS_AT_ONCE = 60
_MANY_ROUTES, _REST = 1000, 3 * MINUTE_S
"""Where so many routes have had a failure, reading them each minute would cost too much."""
# These limit the reading of spans while many routes fail.
_ROUTES_PER_STEP, _EXAMINE_AGAIN = 3, 5 * MINUTE_S


async def read_new_failures(inquiry: Inquiry) -> Matrix:
    """Return the share of the latest requests that fail."""
    ledger, times = await Ledger.read(inquiry, _FAILING_MINUTES), inquiry.steps.instants / SECOND_MS
    # Another rule can hide an alert, which then need not be found again in each round.
    firing: dict[Key, int] = inquiry.checkpoint.memory.setdefault("firing", {})
    firing.update(list_alerts(inquiry))
    failures = {} if ledger.is_resting else ledger.series
    if len(failures) > _MANY_ROUTES:
        ledger.rest(times[-1], _REST)
    samples: dict[Key, dict[int, float]] = {}
    for offset in range(0, len(times), _STEPS_AT_ONCE):
        piece = times[offset : offset + _STEPS_AT_ONCE]
        suspects = {key for key, rows in failures.items() if _is_suspect(rows, piece, inquiry.size or 0)}
        routes = await _read_routes(inquiry, suspects | firing.keys(), piece)
        for step, time in enumerate(piece.tolist(), offset):
            for key, share in (await _judge(inquiry, routes, firing, time)).items():
                samples.setdefault(key, {})[step] = share
    if not samples and not inquiry.alerts and inquiry.rows.newest >= times[0] - _WINDOW:
        samples["", "", ""] = {0: math.nan}  # shows that the rule has data
    Budget().check_cells(len(samples), len(times))
    matrix = Matrix.blank([to_labels(key) for key in samples], len(times))
    for row, shares in enumerate(samples.values()):
        matrix.values[row, list(shares)], matrix.present[row, list(shares)] = list(shares.values()), True
    return matrix


def _is_suspect(failures: Activity, times: Floats, size: float) -> bool:
    """Return whether a route fails much more often than before, at one of the times. This spares most reads."""
    first = failures["first"]
    if len(first) < MIN_MINUTES or first[-MIN_MINUTES] < times[0] - _WINDOW or first[-1] < times[0] - MAX_DELAY:
        return False
    start, middle, end = np.searchsorted(first, [times - _HISTORY, times - _WINDOW, times], "right")
    errors, requests = (np.append(0, np.cumsum(failures[name])) for name in ("errors", "requests"))
    has_risen = (errors[end] - errors[middle]) / _WINDOW >= _MIN_RISE * (errors[middle] - errors[start]) / _BASELINE
    # The minutes between the latest failing ones had about as many successes as these.
    onset = np.maximum(end - MIN_MINUTES, 0)
    failed, minutes = errors[end] - errors[onset], (first[end - 1] - first[onset]) / MINUTE_S
    successes = (requests[end] - requests[onset] - failed) * minutes / MIN_MINUTES
    return bool(((end - middle >= MIN_MINUTES) & has_risen & (failed > size * (failed + successes))).any())


async def _read_routes(inquiry: Inquiry, keys: set[Key], times: Floats) -> dict[Key, Activity]:
    if not keys:
        return {}
    start, end = int(times[0] - _HISTORY), int(times[-1]) + 1
    names = {"services": sorted({key[0] for key in keys}), "routes": sorted({key[0] + key[2] for key in keys})}
    routes = await read_activity(inquiry.context, _OF_ROUTES, start, end, 0, **names)
    return {key: routes.get(key, NO_ACTIVITY) for key in sorted(keys)}


async def _judge(
    inquiry: Inquiry, routes: Mapping[Key, Activity], firing: dict[Key, int], time: float
) -> dict[Key, float]:
    """Return the share of each route that fires, and NaN for one that has recovered. Update `firing`."""
    examined: dict[Key, float] = inquiry.checkpoint.memory.setdefault("examined", {})
    shares, remaining, size = {}, _ROUTES_PER_STEP, inquiry.size or 0
    for key in sorted(routes, key=lambda key: examined.get(key, 0)):
        accepted = find_acceptance(inquiry.levels, "errors", key)
        rows = routes[key][slice(*routes[key]["first"].searchsorted([max(time - _HISTORY, accepted), time], "right"))]
        share, is_accepted = _measure_latest_share(rows), firing.get(key, math.inf) <= accepted
        if is_accepted or share <= size / 2:
            # The share of a silent route also falls, when its failures leave the history.
            if firing.pop(key, None) and (is_accepted or (rows["last"] > time - _WINDOW).any()):
                shares[key] = math.nan
            continue
        may_begin = key not in firing and remaining and time >= examined.get(key, 0) + _EXAMINE_AGAIN
        if may_begin and len(failures := _select_harmful_failures(rows, time, size)):
            examined[key], remaining = time, remaining - 1
            if await has_new_exception(inquiry.context, key, failures):
                firing[key] = int(time)
        if key in firing:
            shares[key] = share
    for key in [key for key, at in examined.items() if at < time - _WINDOW]:
        del examined[key]
    return shares


def _measure_latest_share(rows: Activity) -> float:
    """Return the share of failures in enough of the latest requests to show a recovery."""
    if not len(rows):
        return 0
    later_requests = rows["requests"].sum() - np.cumsum(rows["requests"])
    latest = rows[(later_requests < _RECOVERY_REQUESTS) | (rows["last"] > rows["last"][-1] - _RECOVERY_SECONDS)]
    return float(latest["errors"].sum() / latest["requests"].sum())


def _select_harmful_failures(rows: Activity, time: float, size: float) -> Activity:
    """Return the failing minutes since the share has been above the size, if they take the place of successes."""
    excess = np.cumsum((rows["errors"] - size * rows["requests"])[::-1])[::-1] * (rows["first"] > time - _WINDOW)
    onset = int(excess.argmax())
    before, after = rows[:onset], rows[onset:]
    failures, usual_successes = after[after["errors"] > 0], (before["requests"] - before["errors"]).sum()
    if excess[onset] <= 0 or len(failures) < MIN_MINUTES or usual_successes < _MIN_USUAL_SUCCESSES:
        return NO_ACTIVITY
    # The time ends with the last request, because later ones may not have arrived yet.
    expected = usual_successes * (after["last"][-1] - after["first"][0]) / (after["first"][0] - before["first"][0])
    errors = failures["errors"].sum()
    lost_successes = expected - (after["requests"].sum() - errors)
    # The loss must be nearer to the number of failures than to none, and exceed the usual deviation of a count.
    return failures if lost_successes >= max(errors / 2, math.sqrt(expected)) else NO_ACTIVITY
