"""Label sets, which identify metric series. A label with an empty value is the same as no label."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

METRIC_NAME = "__name__"

type Labels = Mapping[str, str]
type Identity = tuple[tuple[str, str], ...]
type LabelKey = Callable[[Labels], Labels]
"""A function from the labels of a series to the labels of its group."""


def identity(labels: Labels) -> Identity:
    """Return a hashable key for a label set. Equal label sets have equal keys."""
    return tuple(sorted(labels.items()))


@dataclass(frozen=True, slots=True)
class KeepLabels:
    names: tuple[str, ...]

    def __call__(self, labels: Labels) -> Labels:
        return {name: labels[name] for name in self.names if name in labels}


@dataclass(frozen=True, slots=True)
class _DropLabels:
    names: frozenset[str]

    def __call__(self, labels: Labels) -> Labels:
        return {name: value for name, value in labels.items() if name not in self.names}


def keep_labels(names: Iterable[str]) -> LabelKey:
    """Return a function that keeps only the named labels of a series, for PromQL's `by (…)` and `on (…)`.

    Equal names give equal functions.
    """
    return KeepLabels(tuple(dict.fromkeys(names)))


def drop_labels(names: Iterable[str]) -> LabelKey:
    """Return a function that removes the named labels of a series, for PromQL's `without (…)` and `ignoring (…)`.

    The function also removes the metric name.
    """
    return _DropLabels(frozenset((METRIC_NAME, *names)))


drop_name: LabelKey = drop_labels(())
