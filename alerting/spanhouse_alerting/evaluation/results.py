"""The series that a rule produces, with its labels applied, and whether their data still exists."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain

import numpy as np
from spanhouse_query.interface.series import METRIC_NAME, Bools, Identity, Integers, Matrix, Selector, Steps, identity
from spanhouse_query.interface.tenant_data import charge_cells

from spanhouse_alerting.evaluation.rule_set import PreparedRule
from spanhouse_alerting.records.alert import Labels

FALSE, UNKNOWN = -1, -2
"""What an output has instead of a row where the expression does not return it, or where the rule fails."""

type Expand = Callable[[str, Labels, float, int], str]
"""Expands a template with the labels and the value of a series, at a step."""


@dataclass(frozen=True, slots=True)
class Output:
    """An alert or recorded series. rows: for each step, its row in the result of the expression, FALSE or UNKNOWN."""

    labels: Labels
    rows: Integers


@dataclass(frozen=True, slots=True)
class RuleResult:
    """What a rule produces at some steps.

    matrix: result of the expression. outputs: sorted by labels. is_failed: for each step. error: at the last step.
    """

    matrix: Matrix
    outputs: Sequence[Output]
    is_failed: Bools
    error: str = ""

    @classmethod
    def of(cls, rule: PreparedRule, matrix: Matrix, expand: Expand) -> RuleResult:
        """Apply the labels and the limit of a rule. Steps at which two series get the same labels fail."""
        outputs: dict[Identity, Output] = {}
        is_failed, error = np.zeros(matrix.shape[1], np.bool_), ""
        for labels, row, steps in _apply_labels(rule, matrix, expand):
            if (output := outputs.get(key := identity(labels))) is None:
                output = outputs[key] = Output(labels, np.full(is_failed.size, FALSE))
                charge_cells(1, is_failed.size)
            duplicates = steps[output.rows[steps] != FALSE]
            is_failed[duplicates], output.rows[steps] = True, row
            if duplicates.size and duplicates[-1] == is_failed.size - 1:
                error = f"several series have the same labels after applying those of the rule: {labels}"
        ordered = [outputs[key] for key in sorted(outputs, key=_as_text)]
        if ordered and (len(ordered) > rule.limit or is_failed.any()):
            counts = np.zeros(is_failed.size, np.int64)
            for output in ordered:
                is_true = output.rows != FALSE
                counts += is_true
                output.rows[is_failed | (is_true & (counts > rule.limit))] = UNKNOWN
            if counts[-1] > rule.limit:
                error = error or f"{counts[-1] - rule.limit:,} series are ignored, because the limit is {rule.limit:,}"
        return cls(matrix, ordered, is_failed, error)

    def first_steps(self, count: int) -> RuleResult:
        outputs = (Output(output.labels, output.rows[:count]) for output in self.outputs)
        present = [output for output in outputs if (output.rows != FALSE).any()]
        return RuleResult(self.matrix, present, self.is_failed[:count], self.error)


def _as_text(labels: Identity) -> str:
    """Return a key that sorts like the labels, but faster. A sort stops all other threads."""
    return "\0".join(chain.from_iterable(labels))


def _apply_labels(rule: PreparedRule, matrix: Matrix, expand: Expand) -> Iterator[tuple[Labels, int, Integers]]:
    """Yield the final labels of each series, with its row and the steps at which it has them."""
    definition = rule.definition
    own = {"alertname": definition.alert, METRIC_NAME: ""} if definition.alert else {METRIC_NAME: definition.record}
    templates = {name: text for name, text in rule.labels.items() if "{{" in text and definition.alert}
    depends_on_value = any("value" in text.lower() for text in templates.values())
    for row, series in enumerate(matrix.labels):
        present = np.flatnonzero(matrix.present[row])
        for steps in present[:, np.newaxis] if depends_on_value else [present]:
            step = int(steps[-1])
            value = float(matrix.values[row, step])
            expanded = {name: expand(text, series, value, step) for name, text in templates.items()}
            labels = {**series, **rule.labels, **expanded, **own}
            yield {name: text for name, text in labels.items() if text}, row, steps


@dataclass(slots=True)
class Inputs:
    """The series that the selectors of an expression have read.

    ignored_labels: those that an alert does not take from the series. selectors: with the times that they read.
    """

    matrices: Sequence[Matrix]
    ignored_labels: frozenset[str]
    selectors: Sequence[tuple[Selector, Steps]]
    _indexes: dict[frozenset[str], dict[tuple[str, ...], dict[tuple[str, ...], Bools]]] = field(default_factory=dict)

    def exist(self, labels: Labels, step: int) -> bool:
        """Return whether an input has a sample at a step, and agrees with an alert on the labels that both have.

        So the alert of `errors / requests > 0.1` has recovered if there are still requests.
        """
        names = frozenset(labels) - self.ignored_labels
        if names not in self._indexes:
            self._indexes[names] = self._index(names)
        return any(
            (has_sample := by_values.get(tuple(labels[name] for name in common))) is not None and has_sample[step]
            for common, by_values in self._indexes[names].items()
        )

    def _index(self, names: frozenset[str]) -> dict[tuple[str, ...], dict[tuple[str, ...], Bools]]:
        index: dict[tuple[str, ...], dict[tuple[str, ...], Bools]] = {}
        for matrix in self.matrices:
            for series, has_sample in zip(matrix.labels, matrix.has_sample, strict=True):
                common = tuple(sorted(names.intersection(series)))
                by_values, values = index.setdefault(common, {}), tuple(series[name] for name in common)
                by_values[values] = by_values[values] | has_sample if values in by_values else has_sample
        return index
