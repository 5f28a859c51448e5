"""Selection of series that are in memory."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import partial

import numpy as np
from spanhouse_query.interface.metric_sources import filter_values
from spanhouse_query.interface.promql import EventLoopCaller
from spanhouse_query.interface.series import Grouping, Matcher, Matrix, Selector, aggregate
from spanhouse_query.interface.tenant_data import Reader

from spanhouse_alerting.records.alert import Labels

type FilterValues = Callable[[Sequence[str], Matcher], set[str]]


def filter_in_worker(reader: Reader, call: EventLoopCaller) -> FilterValues:
    """Return a function with which a worker thread finds the label values that satisfy a matcher."""
    return lambda values, matcher: call(partial(filter_values, reader, values, [matcher]))


class LabelIndex:
    """Finds the label sets that satisfy matchers, without testing each of them."""

    def __init__(self, series: Sequence[Labels], filter_values: FilterValues) -> None:
        self._series = series
        self._filter_values = filter_values
        self._by_label: dict[str, dict[str, set[int]]] = {}
        self._by_matcher: dict[Matcher, set[int]] = {}

    def find(self, matchers: Iterable[Matcher]) -> set[int]:
        """Return the positions of the label sets that satisfy all matchers, of which there must be at least one."""
        return set.intersection(*sorted(map(self._satisfying, matchers), key=len))

    def select(self, matrix: Matrix, selector: Selector, grouping: Grouping | None) -> Matrix:
        """Return the result of a selector. matrix: has the indexed label sets."""
        rows = sorted(set().union(*map(self.find, selector.alternatives)))
        if not rows:
            return Matrix.empty(matrix.shape[1])
        selected = matrix.take(np.array(rows, np.intp))
        with np.errstate(all="ignore"):
            return selected if grouping is None else aggregate(selected, grouping)

    def _satisfying(self, matcher: Matcher) -> set[int]:
        if matcher.name not in self._by_label:
            self._by_label[matcher.name] = defaultdict(set)
            for row, labels in enumerate(self._series):
                self._by_label[matcher.name][labels.get(matcher.name, "")].add(row)
        rows = self._by_label[matcher.name]
        if matcher.operator == "=":
            return rows.get(matcher.value, set())
        if matcher not in self._by_matcher:
            values = self._filter_values(list(rows), matcher) if rows else ()
            self._by_matcher[matcher] = {row for value in values for row in rows[value]}
        return self._by_matcher[matcher]
