"""The change of the requests' duration, divided into its parts, and the change of their errors."""

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import humanize_duration
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import ErrorChange, LatencyChange, MixChange
from spanhouse_query.explain.finding import format_share, name_request
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.parts import PART_TYPES, Parts
from spanhouse_query.traces.statistics import MIN_Z, Floats, share_z

_MIN_TAIL = 5
# The mix is reported if it changes the latency by a tenth, and explains a quarter of the change.
_MIN_MIX_OF_LATENCY = 0.1
_MIN_MIX_OF_CHANGE = 0.25


def select_requests(forest: Forest) -> tuple[Integers, Integers]:
    """Return the requests of the baseline and the window, sorted by duration. Consumers count if no others exist."""
    is_request = (forest.parent < 0) & forest.is_sampled
    if len(np.unique(forest.in_window[is_request & forest.is_main])) == 2:
        is_request &= forest.is_main
    requests = np.flatnonzero(is_request)
    requests = requests[np.argsort(forest.spans.duration[requests], kind="stable")]
    return requests[~forest.in_window[requests]], requests[forest.in_window[requests]]


def select_tails(forest: Forest, percentile: float) -> Flags:
    """Return for each span whether its request is above the percentile of its operation and range."""
    requests = np.flatnonzero(forest.parent < 0)
    group = group_rows(forest.operation[requests], forest.in_window[requests].astype(np.int64))[0]
    order = np.lexsort((forest.spans.duration[requests], group))
    sizes = np.bincount(group)
    slower = np.cumsum(sizes)[group[order]] - np.arange(len(order))
    is_slow = np.zeros(len(forest.parent), bool)
    is_slow[requests[order]] = slower <= np.ceil(sizes * (1 - percentile / 100))[group[order]]
    return is_slow[forest.request]


def divide_latency(parts: Parts, requests: tuple[Integers, Integers], percentile: float | None) -> LatencyChange:
    """Divide the change of the mean or of a percentile into the time per call of each part, and the number of calls."""
    before, times_before, calls_before = _measure(parts, requests[0], percentile)
    after, times_after, calls_after = _measure(parts, requests[1], percentile)
    is_common = (calls_before > 0) & (calls_after > 0)
    expected_times = calls_after * times_before / np.maximum(calls_before, 1e-300)
    added_times = np.where(is_common, times_after - expected_times, 0)
    changes = np.bincount(parts.types, added_times, len(PART_TYPES)).tolist()
    changes.append(after - before - sum(changes))
    self_ns, gap_ns, peer_ns, calls_ns = _round_to_total(changes, round(after) - round(before))
    return LatencyChange(
        percentile=percentile,
        before_ns=round(before),
        after_ns=round(after),
        self_ns=self_ns,
        gap_ns=gap_ns,
        peer_ns=peer_ns,
        calls_ns=calls_ns,
    )


def find_mix_change(forest: Forest, requests: tuple[Integers, Integers], latency: LatencyChange) -> MixChange | None:
    """Return how the latency changes if each operation takes as long as before, but has its share of the window."""
    operations = int(forest.operation.max()) + 1
    baseline, window = requests
    counts = forest.spans.count
    before = np.bincount(forest.operation[baseline], counts[baseline] / counts[baseline].sum(), operations)
    after = np.bincount(forest.operation[window], counts[window] / counts[window].sum(), operations)
    # A new operation has no usual duration, so its own requests stand for it.
    is_new = before[forest.operation[window]] == 0
    rows = np.concatenate([baseline, window[is_new]])
    rows = rows[np.argsort(forest.spans.duration[rows], kind="stable")]
    operation, durations = forest.operation[rows], forest.spans.duration[rows].astype(np.float64)
    share_of_operation = counts[rows] / np.bincount(operation, counts[rows], operations)[operation]
    added = _summarize(durations, share_of_operation * after[operation], latency.percentile) - latency.before_ns
    change = latency.after_ns - latency.before_ns
    min_added = max(_MIN_MIX_OF_LATENCY * latency.before_ns, _MIN_MIX_OF_CHANGE * abs(change))
    if added * change <= 0 or abs(added) < min_added:
        return None
    means = np.bincount(operation, share_of_operation * durations, operations)
    contributions = np.sign(added) * (after - before) * (means - before @ means)
    main = int(np.argmax(contributions))
    stored_before = int((forest.operation[baseline] == main).sum())
    stored_after = int((forest.operation[window] == main).sum())
    if abs(share_z(stored_before, len(baseline), stored_after, len(window))) < MIN_Z:
        return None
    span = int(np.argmax(forest.operation == main))
    service, name = forest.service_of(span), forest.name_of(span)
    effect = f"{'adds' if added > 0 else 'saves'} {humanize_duration(round(abs(added)))}"
    text = (
        f"The mix of traffic {effect}: {name_request(forest, span)} has {format_share(after[main])} of the "
        f"requests, instead of {format_share(before[main])}."
    )
    shares = {"before": before[main], "after": after[main]}
    return MixChange(added_ns=round(added), service=service, operation=name, text=text, **shares)


def compare_errors(forest: Forest, requests: tuple[Integers, Integers]) -> ErrorChange:
    counts = forest.spans.count
    before, after = (counts[rows] @ forest.spans.error[rows] / max(counts[rows].sum(), 1e-9) for rows in requests)
    failed_traces = forest.count_traces(forest.spans.error & forest.in_window & forest.is_sampled)
    return ErrorChange(before=float(before), after=float(after), failed_traces=failed_traces)


def _measure(parts: Parts, requests: Integers, percentile: float | None) -> tuple[float, Floats, Floats]:
    """Return the duration of a request, and the time and the calls of each part in it.

    A percentile is represented by the faster half of the requests from it on, each scaled to its duration.
    """
    forest = parts.forest
    durations, counts = forest.spans.duration[requests].astype(np.float64), forest.spans.count[requests]
    duration = _summarize(durations, counts, percentile)
    scales = np.ones(len(requests))
    if percentile is not None:
        first = int(np.searchsorted(durations, duration))
        tail = slice(first, first + max(_MIN_TAIL, (len(requests) - first) // 2))
        requests, counts = requests[tail], counts[tail]
        scales = duration / np.maximum(durations[tail], 1)
    shares, time_shares = np.zeros((2, len(forest.parent)))
    shares[requests] = counts / counts.sum()
    time_shares[requests] = shares[requests] * scales
    times = np.bincount(parts.of_span, time_shares[forest.request] * forest.weight * forest.own_time, len(parts))
    calls = np.bincount(parts.of_span, shares[forest.request], len(parts))
    return duration, times.astype(np.float64), calls.astype(np.float64)


def _round_to_total(values: list[float], total: int) -> list[int]:
    """Round values so that they add up to a total. The largest takes the difference, so that a zero stays zero."""
    rounded = [round(value) for value in values]
    largest = int(np.argmax(np.abs(values)))
    rounded[largest] += total - sum(rounded)
    return rounded


def _summarize(durations: Floats, weights: Floats, percentile: float | None) -> float:
    """Return the mean or a percentile of sorted durations."""
    if percentile is None:
        return float(np.average(durations, weights=weights))
    totals = np.cumsum(weights)
    return float(durations[np.searchsorted(totals[:-1], totals[-1] * percentile / 100)])
