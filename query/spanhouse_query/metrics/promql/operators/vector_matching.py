"""PromQL's vector matching, which finds pairs of series and applies a binary operator to each pair."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np
from numpy.typing import NDArray
from promql_parser import BinModifier

from spanhouse_query.metrics.promql.errors import QueryError
from spanhouse_query.metrics.promql.formatting import format_labels
from spanhouse_query.metrics.promql.operators.elementwise import ARITHMETIC, apply_elementwise
from spanhouse_query.metrics.promql.parser import label_names
from spanhouse_query.metrics.series import METRIC_NAME, LabelKey, Labels, Matrix, drop_labels, identity, keep_labels
from spanhouse_query.metrics.series.arrays import Bools
from spanhouse_query.metrics.series.labels import Identity
from spanhouse_query.metrics.series.relabel import DuplicateLabels, merge_duplicates
from spanhouse_query.store_access.compute_budget import charge, charge_cells, checked

type Rows = NDArray[np.intp]

_OPERATIONS_PER_PAIR = 20_000  # for its labels


@dataclass(frozen=True, slots=True)
class VectorMatching:
    """The modifiers `on`, `ignoring`, `group_left` and `group_right` of a binary PromQL operator.

    key: returns the labels in which two series have to agree to match.
    names: the labels that `on` or `ignoring` lists.
    many_side: the side on which several series may match one series of the other side.
    included_labels: labels that the series of this side take from the other side.
    """

    key: LabelKey
    names: Sequence[str]
    is_on: bool
    many_side: Literal["left", "right"] | None
    included_labels: Sequence[str]

    @classmethod
    def of(cls, modifier: BinModifier | None) -> VectorMatching:
        if modifier is None:
            return cls(drop_labels(()), (), False, None, ())
        names = label_names(modifier.matching.labels) if modifier.matching else ()
        is_on = modifier.matching is not None and str(modifier.matching.type).endswith("Include")
        cardinality = str(modifier.card).rpartition(".")[2]
        many_side: Literal["left", "right"] | None = None
        if cardinality in ("ManyToOne", "OneToMany"):
            many_side = "left" if cardinality == "ManyToOne" else "right"
        key = keep_labels(names) if is_on else drop_labels(names)
        return cls(key, names, is_on, many_side, label_names(modifier.group_labels))


def apply_to_matches(
    operator: str, left: Matrix, right: Matrix, matching: VectorMatching, *, returns_bool: bool
) -> Matrix:
    """Apply a binary PromQL operator to the matching series of two vectors.

    Raises QueryError if several series match where only one may match.
    """
    is_swapped = matching.many_side == "right"
    many, single = (right, left) if is_swapped else (left, right)
    groups = _group_single_side(single, matching, side="left" if is_swapped else "right")
    many_rows, single_rows, group = _find_pairs(many, groups, matching)
    if not many_rows.size:
        return Matrix.empty(left.shape[1])
    pairs = many.take(many_rows), single.take(single_rows)
    operands = (pairs[1], pairs[0]) if is_swapped else pairs
    result = apply_elementwise(operator, *operands, returns_bool=returns_bool)
    has_both = pairs[0].has_sample & pairs[1].has_sample
    if matching.many_side is None:
        _require_one_to_one(has_both, group)
    drops_name = operator in ARITHMETIC or returns_bool
    labels = [
        _result_labels(many.labels[row], single.labels[other], matching, drops_name=drops_name)
        for row, other in checked(zip(many_rows.tolist(), single_rows.tolist(), strict=True))
    ]
    try:
        if result.present.sum() < has_both.sum():  # pairs that a comparison drops have to be unique too
            merge_duplicates(Matrix(labels, np.zeros(has_both.shape), has_both))
        return merge_duplicates(replace(result, labels=labels)).drop_empty()
    except DuplicateLabels:
        problem = "multiple matches for labels: grouping labels must ensure unique matches"
        raise QueryError(problem) from None


def _group_single_side(single: Matrix, matching: VectorMatching, *, side: str) -> dict[Identity, list[int]]:
    """Group the series on the side of a binary operator where only one series may match.

    Return the rows of the series by the labels that have to match. Raises QueryError if two series of a group have a
    sample at the same time step.
    """
    groups: dict[Identity, list[int]] = {}
    for row, labels in enumerate(checked(single.labels)):
        groups.setdefault(identity(matching.key(labels)), []).append(row)
    for group, rows in groups.items():
        if len(rows) > 1 and (single.has_sample[rows].sum(axis=0) > 1).any():
            duplicates = ", ".join(format_labels(single.labels[row]) for row in rows[:2])
            raise QueryError(
                f"found duplicate series for the match group {format_labels(dict(group))} on the {side} hand-side "
                f"of the operation: [{duplicates}];many-to-many matching not allowed: "
                "matching labels must be unique on one side"
            )
    return groups


def _find_pairs(many: Matrix, groups: dict[Identity, list[int]], matching: VectorMatching) -> tuple[Rows, Rows, Rows]:
    """Find the pairs of series that match each other in a binary PromQL operation.

    Return three arrays. They hold the row on the side that may have several matches, the row on the other side, and the
    number of the group of matching series.
    """
    numbers = {group: number for number, group in enumerate(groups)}
    keys = [identity(matching.key(labels)) for labels in checked(many.labels)]
    # Series of one group can follow each other in time. Each of them then pairs with all matches.
    further_pairs = sum(len(groups[key]) - 1 for key in keys if key in groups)
    charge(further_pairs, _OPERATIONS_PER_PAIR, f"{further_pairs:,} more pairs of series")
    charge_cells(further_pairs, many.shape[1])
    pairs = [(row, other, numbers[key]) for row, key in enumerate(keys) for other in groups.get(key, ())]
    many_rows, single_rows, group_of_pair = np.array(pairs, np.intp).reshape(-1, 3).T
    return many_rows, single_rows, group_of_pair


def _require_one_to_one(has_both: Bools, group: Rows) -> None:
    """Raise QueryError if several pairs of series with the same matching labels have samples at a time step.

    Pairs that a comparison drops count, too.
    """
    if len(np.unique(group)) == len(group):
        return
    counts = np.zeros((int(group.max()) + 1, has_both.shape[1]), np.int64)
    np.add.at(counts, group, has_both)
    if (counts > 1).any():
        raise QueryError("multiple matches for labels: many-to-one matching must be explicit (group_left/group_right)")


def _result_labels(own: Labels, other: Labels, matching: VectorMatching, *, drops_name: bool) -> Labels:
    labels = dict(own)
    if drops_name:
        labels.pop(METRIC_NAME, None)
    if matching.many_side is None:
        names = set(matching.names)
        labels = {name: value for name, value in labels.items() if (name in names) == matching.is_on}
    for name in matching.included_labels:
        labels.pop(name, None)
        if other.get(name):
            labels[name] = other[name]
    return labels
