"""The search for services that wait for a connection, or for calls that used to run in parallel."""

from collections.abc import Iterator

import numpy as np
from spanhouse_calls.groups import group_rows
from spanhouse_runtime.units import humanize_duration
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import (
    Finding,
    describe_change,
    filter_of,
    most_frequent,
    name_operation,
    rate_slowdown,
    shown,
)
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.growth import (
    compare_means,
    lasts_as_long,
    select_changed,
    separate_spans,
    usual_durations,
)
from spanhouse_query.traces.statistics import Members

_MIN_OVERLAP = 0.15
_SEQUENTIAL = 0.05


def find_pool_waits(forest: Forest, is_examined: Flags) -> Iterator[Finding]:
    """Yield the services whose requests wait longer for connections. A short wait may have no span."""
    spans = forest.spans
    connects = np.flatnonzero(forest.takes_connection & is_examined)
    if not len(connects):
        return
    waits = np.bincount(forest.entry[connects], spans.duration[connects], len(spans)).astype(np.float64)
    is_entry = forest.entry == np.arange(len(spans))
    rows = np.flatnonzero(is_entry & is_examined & np.isin(forest.operation, forest.operation[forest.entry[connects]]))
    group, first = group_rows(spans.service[rows])
    times = compare_means(forest, rows, waits[rows], group, len(first))
    before, after = times.means.T
    shares = (after - before) / usual_durations(forest, rows, group, len(first))
    for number, z in select_changed(times, shares):
        requests = rows[group == number]
        affected, unaffected, fields = separate_spans(forest, requests, waits[requests])
        slow = connects[np.isin(forest.entry[connects], affected)]
        service, database = forest.service_of(requests[0]), forest.names[most_frequent(spans.peer[slow])]
        evidence = Evidence(
            type="pool",
            text=f"Requests of {shown(service)} wait on average {describe_change(before[number], after[number])} "
            f"for a connection to {shown(database)}.",
            z=z,
            caller=service,
            peer=database,
            before_ns=round(before[number]),
            after_ns=round(after[number]),
            added_ns=round(after[number] - before[number]),
            q=filter_of(forest, slow, lasts_as_long(forest, slow)),
            **fields,
        )
        yield Finding(service, evidence, *rate_slowdown(z, shares[number]), "", affected, unaffected, (service, "pool"))


def find_lost_parallelism(forest: Forest, is_examined: Flags) -> Iterator[Finding]:
    """Yield the operations that make as many calls as before, but save less than half as much time by overlap."""
    spans = forest.spans
    child = np.flatnonzero((forest.parent >= 0) & (forest.called != spans.service))
    counts = np.bincount(forest.parent[child], minlength=len(spans))
    rows = np.flatnonzero((counts >= 2) & is_examined & ~forest.has_failure & (forest.weight > 0))
    if not len(rows):
        return
    total, awaited = (
        np.bincount(forest.parent[child], times[child], len(spans))[rows].astype(np.float64)
        for times in (spans.duration, spans.duration * forest.weight / np.maximum(forest.weight[forest.parent], 1e-9))
    )
    group, first = group_rows(forest.operation[rows])
    calls, totals, saved = (
        compare_means(forest, rows, values, group, len(first))
        for values in (counts[rows].astype(np.float64), total, np.maximum(total - awaited, 0))
    )
    overlap = saved.means / np.maximum(totals.means, 1)
    added = saved.means[:, 0] - saved.means[:, 1]
    is_lost = (overlap[:, 0] >= _MIN_OVERLAP) & (2 * saved.means[:, 1] <= saved.means[:, 0])
    is_lost &= (calls.means[:, 1] >= 0.9 * calls.means[:, 0]) & (totals.means[:, 1] >= 0.7 * totals.means[:, 0])
    shares = np.where(is_lost, added / usual_durations(forest, rows, group, len(first)), 0)
    # Only the order of these values is tested, and the part that no longer overlaps grows.
    serial_shares = awaited / np.maximum(total, 1)
    serial = compare_means(forest, rows, serial_shares, group, len(first))
    members = Members(np.arange(len(rows)), group)
    for number, z in select_changed(serial, shares, min_factor=1):
        operation = rows[members[number]]
        affected, unaffected, fields = separate_spans(forest, operation, serial_shares[members[number]])
        service, name = forest.service_of(operation[0]), forest.name_of(operation[0])
        is_sequential = overlap[number, 1] < _SEQUENTIAL
        change = "its calls one after another instead of" if is_sequential else "fewer of its calls"
        evidence = Evidence(
            type="overlap",
            text=f"{name_operation(forest, operation[0])} makes {change} in parallel, "
            f"which adds {humanize_duration(round(added[number]))}.",
            z=z,
            operation=name,
            before=overlap[number, 0],
            after=overlap[number, 1],
            added_ns=round(added[number]),
            q=filter_of(forest, affected, lasts_as_long(forest, affected)),
            **fields,
        )
        subject = service, name, "overlap"
        yield Finding(service, evidence, *rate_slowdown(z, shares[number]), "", affected, unaffected, subject)
