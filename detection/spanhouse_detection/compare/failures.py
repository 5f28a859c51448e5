"""Services that fail most requests of their last minute. No working service does, so this needs no history."""

from collections.abc import Mapping

import numpy as np
from anyio import to_thread
from spanhouse_query.interface.metric_sources import drop_empty
from spanhouse_query.interface.series import Bools, Budget, Floats, Integers, Matrix
from spanhouse_runtime.units import MINUTE_S, SECOND_MS, SECOND_NS

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.compare.measure import divide
from spanhouse_detection.measure.delays import MAX_DELAY, Delay, read_delays
from spanhouse_detection.measure.rows import Rows, Source

_USUAL_DELAY = 15
_DELAY_OF_METRICS = Delay(MINUTE_S, MINUTE_S)
"""SDKs export metrics each minute."""
_MIN_ERRORS, _MIN_STORED_ERRORS = 10, 4
_LENIENCY = 0.6
"""An alert lasts while the share is above this part of its threshold, so that it does not flap."""


async def read_failures(source: Source, inquiry: Inquiry) -> Matrix:
    """Return the share of errors where it is above the size, and NaN where it is not.

    Of the services that hardly fail, only one is returned.
    """
    context, steps, size = inquiry.context, inquiry.steps, inquiry.size
    times, now = steps.instants / SECOND_MS, context.reader.now / SECOND_NS
    first, last = (int(at // MINUTE_S) * MINUTE_S for at in (times[0], times[-1]))
    minutes = range(max(first - MAX_DELAY - MINUTE_S, 0), max(last + MINUTE_S, 0), MINUTE_S)
    rows = await inquiry.rows.read(context, source, minutes)
    firing = {(alert.labels.get("service"), alert.labels.get("environment", "")) for alert in inquiry.own_alerts}
    is_firing = np.array([key in firing for key in rows.keys], np.bool_)
    # The last minute lies in two rows.
    has_errors = np.bincount(rows.series, rows.columns["errors"] >= _MIN_ERRORS / 2, len(rows.keys)) > 0
    is_in_result = has_errors | is_firing | (np.arange(len(rows.keys)) == 0) | (size is None)
    Budget().check_cells(int(is_in_result.sum()), steps.count)

    latest = np.zeros(len(rows.keys))
    np.maximum.at(latest, rows.series, rows.start + np.maximum(rows.columns["last_second"].astype(np.float64), 1e-3))
    may_be_late = has_errors & (latest < times[-1] - _USUAL_DELAY) & (times[-1] > now - MAX_DELAY)
    services = [rows.keys[number][0] for number in np.flatnonzero(may_be_late).tolist()]
    delays: Mapping[str, Delay] = dict.fromkeys(services, _DELAY_OF_METRICS)
    if services and source.has_spans:
        delays = await read_delays(context.reader, services)
    series = np.flatnonzero(is_in_result)
    return await to_thread.run_sync(_judge, rows, series, latest, delays, times, size, is_firing)


def _judge(
    rows: Rows,
    series: Integers,
    latest: Floats,
    delays: Mapping[str, Delay],
    times: Floats,
    size: float | None,
    is_firing: Bools,
) -> Matrix:
    keys = [rows.keys[number] for number in series]
    matrix = Matrix.blank([drop_empty(service=service, environment=name) for service, name in keys], len(times))
    order = np.lexsort((rows.start, rows.series))
    bounds = np.searchsorted(rows.series[order], np.arange(len(rows.keys) + 1))
    for row, number in enumerate(series):
        delay = delays.get(keys[row][0], Delay()).shortest
        starts = np.clip(latest[number] + _USUAL_DELAY, times - delay, times) - MINUTE_S
        # Rules read a little in the past, but an outage should count as soon as its spans are there.
        ends = np.where(times + _USUAL_DELAY >= latest[number], latest[number], times)
        own = order[bounds[number] : bounds[number + 1]]
        stored, requests, errors = _count(rows, own, latest[number], starts, ends)
        share = divide(errors, requests)
        if size is not None:
            begins = (share > size) & (errors >= _MIN_ERRORS) & (share * stored >= _MIN_STORED_ERRORS)
            # Where many requests fail anyway, a minute can exceed the size by chance.
            _, earlier, failed = _count(rows, own, latest[number], starts - 4 * MINUTE_S, starts - MINUTE_S)
            begins &= (divide(failed, earlier) < 0.4 * size) | ((share - size) * np.sqrt(stored) > 1)
            has_evidence = (stored >= _MIN_ERRORS) | ((requests > 0) & (errors == 0))
            has_ended = has_evidence & (share <= _LENIENCY * size)
            share[~_hold(begins, has_ended, is_on=is_firing[number])] = np.nan
        matrix.values[row], matrix.present[row] = share, requests > 0
    return matrix


def _count(rows: Rows, own: Integers, latest: float, starts: Floats, ends: Floats) -> Floats:
    """Return the stored spans, requests and errors of some rows in time windows. They spread evenly over a minute."""
    minutes = rows.start[own]
    nodes = np.stack([minutes, np.append(minutes[:-1] + MINUTE_S, latest)], axis=1).ravel()
    counts = []
    for name in ("stored", "requests", "errors"):
        totals = np.append(0, np.cumsum(rows.columns[name][own], dtype=np.float64)).repeat(2)[1:-1]
        counts.append(np.interp(ends, nodes, totals) - np.interp(starts, nodes, totals))
    return np.round(counts, 6)


def _hold(begins: Bools, ends: Bools, *, is_on: bool) -> Bools:
    """Return at which steps the latest event was a beginning."""
    steps = np.arange(2, len(begins) + 2)
    return np.maximum.accumulate(np.where(begins, steps, int(is_on))) > np.maximum.accumulate(steps * ends)
