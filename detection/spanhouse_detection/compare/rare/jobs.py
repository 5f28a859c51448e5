"""Regular jobs that miss some runs, and rare jobs that fail. Times are unix seconds."""

import math
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_query.interface.series import Budget, Floats, Labels, Matrix
from spanhouse_query.interface.tenant_data import check_deadline
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S, SECOND_MS, format_duration_s

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.compare.rare.activity import (
    NO_ACTIVITY,
    Activity,
    Ledger,
    Selection,
    find_acceptance,
    list_alerts,
    to_labels,
)
from spanhouse_detection.compare.rare.other_spans import OtherSpans
from spanhouse_detection.compare.rare.schedule import MIN_INTERVAL, WEEK, Schedule
from spanhouse_detection.measure.delays import MAX_DELAY
from spanhouse_detection.measure.rows import Key

# Schedulers such as Celery's run their jobs as consumers. A weekly job needs five runs, and then misses two.
_JOBS = Selection("r.kind != 'server'", history=7 * WEEK, by_minute=3 * HOUR_S)
_MIN_GAPS_IF_MISSING, _MIN_GAPS_IF_FAILED = 4, 2
_MIN_SILENCE = 3 * MIN_INTERVAL + MAX_DELAY
_FORGOTTEN_AFTER = 3 * DAY_S
"""A job that has been missing for so long without an alert, as before an upgrade, was retired."""
_RARE_INTERVAL = 1.1 * HOUR_S
"""Over an hour, even with the jitter of an hourly job."""
_MIN_RETRY_WAIT, _MAX_RETRY_WAIT = 5 * MINUTE_S, 30 * MINUTE_S
_SUCCESSFUL_INTERVALS = 14
_COMPARED_RUNS = 3
_REST = 5 * MINUTE_S
"""While nothing is due, jobs are read this often. A failure waits as long for a retry."""


class _Silence(NamedTuple):
    """The time from the last run of a schedule until `end`, in which its deadline passes."""

    key: Key
    schedule: Schedule
    end: float


async def read_missing_jobs(inquiry: Inquiry) -> Matrix:
    """Return the seconds since the last run of the jobs that are missing, with their usual `interval` as a label."""
    ledger, times = await Ledger.read(inquiry, _JOBS), inquiry.steps.instants / SECOND_MS
    if ledger.is_resting:
        return _build_matrix(inquiry, [], ledger.series)
    jobs, alerts = _select_jobs(inquiry, ledger, "traffic")
    if inquiry.size is None:
        series = [(to_labels(key), _measure_silence(runs, times)) for key, runs in jobs.items() if len(runs)]
        return _build_matrix(inquiry, series, jobs)

    series = []
    for key, since in alerts.items():
        runs = jobs[key]
        earlier = runs[runs["last"] < since - MAX_DELAY]
        schedule = Schedule.learn(earlier, _MIN_GAPS_IF_MISSING)
        last_run = earlier["last"][-1] if len(earlier) else since
        next_run = runs["first"][len(earlier)] if len(earlier) < len(runs) else math.inf
        series.append((_label(key, schedule), np.where(times < next_run, times - last_run, np.nan)))
    deadlines = inquiry.checkpoint.memory.setdefault("deadlines", {})
    silences = [] if ledger.is_stale else await to_thread.run_sync(_find_silences, jobs, alerts, times, deadlines)
    if silences:
        start = min(silence.schedule.runs["last"][-1] for silence in silences)
        others = await OtherSpans.read(inquiry.context, {silence.key[0] for silence in silences}, start, times)
        for key, schedule, end in silences:
            is_overdue = times >= schedule.find_deadline(others.find_outages(schedule.interval))
            is_missing = np.logical_or.accumulate(is_overdue & ~others.is_at_work(key, times, schedule.patience))
            values = np.where(is_missing & (times < end), times - schedule.runs["last"][-1], np.nan)
            series.append((_label(key, schedule), values))
    elif not alerts and not ledger.is_stale:
        ledger.rest(times[-1], _REST, (deadline for _, deadline in deadlines.values()))
    return _build_matrix(inquiry, series, jobs)


def _find_silences(
    jobs: Mapping[Key, Activity], alerts: Mapping[Key, int], times: Floats, deadlines: dict[Key, tuple[object, float]]
) -> list[_Silence]:
    """deadlines: the latest of each job with what it was learned from, so that a round seldom learns."""
    silences = []
    for key in deadlines.keys() - jobs.keys():
        del deadlines[key]
    for key, runs in jobs.items():
        check_deadline()
        for index, end in _list_gaps(runs, times):
            earlier = runs[: index + 1]
            source = index, earlier["last"][-1]
            if source[1] < alerts.get(key, 0) - MAX_DELAY:
                continue
            if key not in deadlines or deadlines[key][0] != source:
                schedule = Schedule.learn(earlier, _MIN_GAPS_IF_MISSING)
                deadlines[key] = source, schedule.find_deadline() if schedule else math.inf
            if not times[0] - _FORGOTTEN_AFTER < deadlines[key][1] <= min(end, times[-1]):
                continue
            schedule = Schedule.learn(earlier, _MIN_GAPS_IF_MISSING)
            if schedule and not _has_successor(key, schedule, jobs):
                silences.append(_Silence(key, schedule, end))
    return silences


def _list_gaps(runs: Activity, times: Floats) -> Iterator[tuple[int, float]]:
    """Yield the runs that a long gap follows at some of the times, with its end."""
    for index in range(max(int(runs["first"].searchsorted(times[0], "right")) - 1, 0), len(runs)):
        end = runs["first"][index + 1] if index + 1 < len(runs) else math.inf
        if min(end, times[-1]) - runs["last"][index] > _MIN_SILENCE:
            yield index, end


def _has_successor(key: Key, schedule: Schedule, jobs: Mapping[Key, Activity]) -> bool:
    """Return whether the job continues with another name, service or environment, or only was a short-lived copy."""
    first_run, last_run, deadline = schedule.runs["first"][0], schedule.runs["last"][-1], schedule.find_deadline()
    for other, runs in jobs.items():
        if len(runs) and sum(map(str.__eq__, key, other, strict=False)) == len(key) - 1 and runs["last"][-1] > last_run:
            began = runs["first"][0]
            is_renamed = last_run - schedule.interval < began < deadline
            is_copy = other[1] != key[1] and last_run - first_run < DAY_S and began < first_run - schedule.interval
            if is_renamed or is_copy:
                return True
    return False


def _measure_silence(runs: Activity, times: Floats) -> Floats:
    latest = np.searchsorted(runs["first"], times, "right") - 1
    return np.where(latest >= 0, np.maximum(times - runs["last"][latest], 0), np.nan)


def _label(key: Key, schedule: Schedule | None) -> Labels:
    if schedule is None:
        return to_labels(key)
    unit = HOUR_S if schedule.interval > 3 * HOUR_S else MINUTE_S
    return {**to_labels(key), "interval": format_duration_s(round(schedule.interval / unit) * unit)}


async def read_failed_jobs(inquiry: Inquiry) -> Matrix:
    """Return 1 from the failure of a rare job that has always succeeded, until a run succeeds."""
    ledger, times = await Ledger.read(inquiry, _JOBS), inquiry.steps.instants / SECOND_MS
    if ledger.is_resting:
        return _build_matrix(inquiry, [], ledger.series)
    jobs, alerts = _select_jobs(inquiry, ledger, "errors")
    series, is_calm = [], not alerts
    for key, all_runs in jobs.items():
        check_deadline()
        # The last failure of a run can precede its last successes.
        recent = max(int(all_runs["first"].searchsorted(times[0] - HOUR_S, "right")) - 1, 0)
        if key not in alerts and not all_runs["errors"][recent:].any():
            continue
        runs = _mark_incomplete_runs(all_runs)
        has_failed = np.full(len(times), key in alerts)
        current = max(int(runs["first"].searchsorted(times[0], "right")) - 1, 0)
        successes = runs["first"][current:][runs["errors"][current:] < runs["requests"][current:]]
        has_failed &= times < successes.min(initial=math.inf)
        for start, end in _find_failures(runs, times[0]):
            has_failed |= (start <= times) & (times < end)
            is_calm &= end <= times[-1]
        series.append((to_labels(key), np.where(has_failed, 1, np.nan)))
    if is_calm:
        ledger.rest(times[-1], _REST)
    return _build_matrix(inquiry, series, jobs)


def _mark_incomplete_runs(runs: Activity) -> Activity:
    """Count a run with a failure as failed, until it has as many successes as each of the previous runs.

    Rollups have no hosts. But a backup on three hosts succeeds three times a night. A night with a failure and two
    successes has left a host out, whereas a failure and three successes include its retry, on whichever host.
    """
    groups = np.split(runs.copy(), np.flatnonzero(runs["first"][1:] - runs["last"][:-1] > HOUR_S) + 1)
    counts: deque[float] = deque(maxlen=_COMPARED_RUNS)  # the successes of the last complete runs
    for number, group in enumerate(groups):
        usual = counts[0] if len(counts) == _COMPARED_RUNS and len(set(counts)) == 1 else 0
        successes = np.cumsum(group["requests"] - group["errors"])
        has_had_failure = np.cumsum(group["errors"]) > 0
        is_incomplete = has_had_failure & (successes < usual)
        if is_incomplete.any():
            group["errors"][is_incomplete] = group["requests"][is_incomplete]
            groups[number] = group[has_had_failure]
        if len(group) and not is_incomplete[-1]:
            counts.append(successes[-1])
    return np.concatenate(groups)


def _find_failures(runs: Activity, since: float) -> Iterator[tuple[float, float]]:
    """Yield the periods from the time at which a retry would have succeeded, until a run does."""
    has_failed = runs["errors"] >= runs["requests"]
    firsts, recoveries = np.flatnonzero(np.diff(has_failed, prepend=False, append=False)).reshape(-1, 2).T
    starts, ends = runs["first"][firsts], np.append(runs["first"], math.inf)[recoveries]
    for number in np.flatnonzero(ends > since).tolist():
        start, earlier = starts[number], runs[: firsts[number]]
        schedule = Schedule.learn(earlier, _MIN_GAPS_IF_FAILED)
        # A failure that closely follows a success is one item of a batch.
        if schedule is None or schedule.interval < _RARE_INTERVAL or start - earlier["last"][-1] < HOUR_S:
            continue
        recent = np.flatnonzero(starts[:number] > start - _SUCCESSFUL_INTERVALS * schedule.interval).tolist()
        if all(ends[own] <= _await_retries(runs[firsts[own] : recoveries[own]], schedule) for own in recent):
            yield _await_retries(runs[firsts[number] : recoveries[number]], schedule), ends[number]


def _await_retries(failures: Activity, schedule: Schedule) -> float:
    """Return until when a retry may succeed. Each attempt extends the wait, because schedulers double their delays."""
    start, wait = failures["first"][0], max(schedule.duration + MINUTE_S, _MIN_RETRY_WAIT)
    deadline = start + wait
    for attempt in failures[failures["first"] < start + _MAX_RETRY_WAIT]:
        if attempt["first"] < deadline:
            deadline = start + 2 * (attempt["last"] - start) + wait
    return float(min(deadline, start + _MAX_RETRY_WAIT))


def _select_jobs(inquiry: Inquiry, ledger: Ledger, family: str) -> tuple[dict[Key, Activity], dict[Key, int]]:
    """Return the runs of each job and the start of its alert, without those before a user's acceptance."""
    alerts = list_alerts(inquiry)
    jobs = dict.fromkeys(alerts, NO_ACTIVITY) | ledger.series
    for key, runs in jobs.items():
        if inquiry.levels and (accepted := find_acceptance(inquiry.levels, family, key)):
            jobs[key] = runs[runs["first"] > accepted]
            if alerts.get(key, math.inf) <= accepted:
                del alerts[key]
    return jobs, alerts


def _build_matrix(inquiry: Inquiry, series: Sequence[tuple[Labels, Floats]], jobs: Mapping[Key, Activity]) -> Matrix:
    """Merge the series that have the same labels. Those that have or had an alert, and one more, show their data."""
    merged: dict[tuple[tuple[str, str], ...], Floats] = {}
    usual = np.full(inquiry.steps.count, np.nan)
    shown = [(to_labels(key), usual) for key in (*list_alerts(inquiry), *islice(jobs, 1))]
    for labels, values in (*shown, *series):
        identity = tuple(labels.items())
        merged[identity] = np.fmax(merged.get(identity, usual), values)
    Budget().check_cells(len(merged), inquiry.steps.count)
    matrix = Matrix.blank([dict(identity) for identity in merged], inquiry.steps.count)
    for row, values in enumerate(merged.values()):
        matrix.values[row], matrix.present[row] = np.where(values > (inquiry.size or -1), values, np.nan), True
    return matrix
