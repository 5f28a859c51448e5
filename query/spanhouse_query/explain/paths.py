"""The search for operations that now often leave out steps which they usually take, or take new ones."""

from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import humanize_duration

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import (
    CONSEQUENCE,
    MIN_ADDED_SHARE,
    Finding,
    filter_of,
    format_share,
    name_operation,
    shown,
)
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.slow_parts import describe_step
from spanhouse_query.traces.statistics import LIKELY_Z, Members, select_significant, share_z

_MIN_TRACES = 5
# A single client can take an unusual path several times in a row.
_MIN_TRACES_OF_STRONG = 10
_MIN_FACTOR = 2
_MAX_CHANGES = 100
_MAX_USUAL_SHAPES = 20
_MAX_STEPS = 10
_MIN_SAVED_SHARE = 0.1


class _Change(NamedTuple):
    shape: int
    replaced: int
    z: float


class _Shapes:
    """The spans by operation and shape. A shape is the set of a span's direct steps and events.

    Requests with a failure are left out: it explains why they take another path.
    traces, shares: for each shape and range, its stored traces and its part of the operation.
    """

    def __init__(self, forest: Forest) -> None:
        self._forest = forest
        is_compared = ~forest.has_failure[forest.own_request] & forest.is_sampled
        rows = np.flatnonzero((forest.callee < 0) & ~forest.calls_peer & is_compared)
        child = np.flatnonzero((forest.parent >= 0) & ~forest.takes_connection)
        self._children = Members(child, forest.parent[child])
        step = forest.kind_of_step
        child = child[group_rows(forest.parent[child], step[child])[1]]
        hashes = np.zeros(len(step), np.int64)
        step_hashes = np.random.default_rng(0).integers(1 << 62, size=len(step))
        np.add.at(hashes, forest.parent[child], step_hashes[step[child]])
        steps = np.unique(hashes[rows], return_inverse=True)[1]
        shape, first = group_rows(forest.operation[rows], steps, forest.spans.events[rows])
        self.spans = Members(rows, shape)
        self.operation = forest.operation[rows[first]]
        self.of_operation = Members(np.arange(len(first)), self.operation)

        units = group_rows(shape, forest.trace[rows])[1]
        cell = 2 * shape[units] + forest.in_window[rows[units]]
        size = 2 * len(first)
        self.traces = np.bincount(cell, minlength=size).reshape(-1, 2)
        weights = np.bincount(cell, forest.spans.count[rows[units]], size).reshape(-1, 2)
        self.totals = self._sum_by_operation(self.traces)
        self.shares = weights / np.maximum(self._sum_by_operation(weights), 1e-9)

    def _sum_by_operation(self, counts: NDArray[Any]) -> NDArray[Any]:
        """Return for each shape and range the sum of all shapes of its operation."""
        return np.stack([np.bincount(self.operation, column)[self.operation] for column in counts.T], axis=1)

    def steps(self, shape: int) -> set[str]:
        forest, span = self._forest, self.spans[shape][0]
        service, events = forest.service_of(span), forest.names[forest.spans.events[span]]
        steps = forest.step[self._children[span]]
        steps = steps[np.unique(forest.kind_of_step[steps], return_index=True)[1]]
        names = {describe_step(forest, step, service) for step in steps.tolist()}
        return names | {f"the event {shown(event)}" for event in events.split("\n") if event}


def find_paths(forest: Forest) -> Iterator[Finding]:
    shapes = _Shapes(forest)
    later = {}
    is_changed = np.zeros(len(forest.spans), bool)
    for change in _find_changes(shapes):
        spans = shapes.spans[change.shape]
        later[change] = spans[forest.in_window[spans]]
        is_changed[later[change]] = True
    first_origins = forest.first_origins(is_changed)
    for change, affected in later.items():
        is_origin = 2 * np.isin(affected, first_origins).sum() >= shapes.traces[change.shape, 1]
        unaffected = shapes.spans[change.replaced]
        evidence = _describe(forest, shapes, change, affected, unaffected)
        new_steps, added = _find_own_steps(forest, affected, unaffected)
        old_steps, saved = _find_own_steps(forest, unaffected, affected)
        usual_duration = forest.spans.duration[forest.request[unaffected]].mean()
        only_peers_differ = forest.calls_peer[np.append(new_steps, old_steps)].all()
        if added > MIN_ADDED_SHARE * usual_duration:
            evidence.text = f"{evidence.text[:-1]}, which adds {humanize_duration(added)}."
            evidence.added_ns = added
        elif only_peers_differ and 0 < added + saved < _MIN_SAVED_SHARE * usual_duration:
            continue  # Short calls come and go without an effect, as when a pool checks its idle connections.
        finding = Finding(
            forest.service_of(affected[0]),
            evidence,
            change.z * (1 if is_origin else CONSEQUENCE),
            change.z >= LIKELY_Z and (evidence.traces >= _MIN_TRACES_OF_STRONG or bool(evidence.added_ns)),
            # A bad answer often ends a request.
            _find_last_callee(forest, affected) if evidence.missing else "",
            affected,
            unaffected,
            calls=new_steps,
            is_harm=bool(evidence.missing),
        )
        # A new step that takes no time cannot explain any harm.
        yield finding if evidence.missing or evidence.added_ns else finding.weakened()


def _find_own_steps(forest: Forest, spans: Integers, others: Integers) -> tuple[Integers, int]:
    """Return the steps of some spans that the others do not take, and their time in each of these spans."""
    steps = np.flatnonzero(np.isin(forest.parent, spans) & ~forest.takes_connection)
    steps = steps[~np.isin(forest.kind_of_step[steps], forest.kind_of_step[np.isin(forest.parent, others)])]
    return steps, round((forest.weight * forest.spans.duration)[steps].sum() / len(spans))


def _find_changes(shapes: _Shapes) -> Iterator[_Change]:
    """Yield the shapes that doubled their share and are new, or have more or fewer steps than a usual one."""
    before, after = shapes.shares.T
    traces, totals = shapes.traces, shapes.totals
    is_frequent = (traces[:, 1] >= _MIN_TRACES) & (after >= _MIN_FACTOR * before) & (totals[:, 0] > 0)
    z_scores = {
        shape: share_z(traces[shape, 0], totals[shape, 0], traces[shape, 1], totals[shape, 1])
        for shape in np.flatnonzero(is_frequent).tolist()
    }
    for shape in select_significant(z_scores, _MAX_CHANGES):
        steps = shapes.steps(shape)
        others = shapes.of_operation[shapes.operation[shape]]
        others = others[(before[others] > 0) & (others != shape)]
        # The replaced shape is the one whose share fell most. Without a common part, the mix of traffic has changed.
        others = others[np.argsort((after - before)[others], kind="stable")]
        for other in others[:_MAX_USUAL_SHAPES].tolist():
            usual = shapes.steps(other)
            if usual != steps and (not before[shape] or usual < steps or usual > steps):
                yield _Change(shape, other, z_scores[shape])
                break


def _describe(forest: Forest, shapes: _Shapes, change: _Change, affected: Integers, unaffected: Integers) -> Evidence:
    steps, usual = shapes.steps(change.shape), shapes.steps(change.replaced)
    missing, new = sorted(usual - steps), sorted(steps - usual)
    verbs = [f"{verb} {_enumerate(names)}" for verb, names in (("leaves out", missing), ("adds", new)) if names]
    operation = forest.name_of(affected[0])
    before, after = shapes.shares[change.shape].tolist()
    return Evidence(
        type="path",
        text=f"{name_operation(forest, affected[0])} {' and '.join(verbs)} "
        f"in {format_share(after)} of its traces instead of {format_share(before)}.",
        z=change.z,
        traces=shapes.traces[change.shape, 1],
        operation=operation,
        before=before,
        after=after,
        missing=missing[:_MAX_STEPS],
        new=new[:_MAX_STEPS],
        q=filter_of(forest, affected),
        examples=forest.trace_ids(affected),
        baseline_examples=forest.trace_ids(unaffected[~forest.in_window[unaffected]]),
    )


def _enumerate(steps: list[str]) -> str:
    return " and ".join(steps) if len(steps) <= 2 else f"{steps[0]} and {len(steps) - 1} other steps"


def _find_last_callee(forest: Forest, spans: Integers) -> str:
    """Return the service that most of the spans called last, or an empty name."""
    calls = np.flatnonzero(np.isin(forest.parent, spans) & (forest.callee >= 0))
    calls = calls[np.argsort(-forest.spans.start[calls])]
    last_calls = calls[np.unique(forest.parent[calls], return_index=True)[1]]
    services = Counter(forest.spans.service[forest.callee[last_calls]].tolist())
    return forest.names[services.most_common(1)[0][0]] if services else ""
