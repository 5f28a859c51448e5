"""Reading of the series that PromQL selectors match, from the worker thread that evaluates the query."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial

from promql_parser import VectorSelector

from spanhouse_query.metrics.promql.checks import check_metric_types
from spanhouse_query.metrics.promql.parser import selector_of
from spanhouse_query.metrics.promql.regex import estimate_size
from spanhouse_query.metrics.promql.worker_thread import EventLoopCaller
from spanhouse_query.metrics.series import (
    Grouping,
    Matrix,
    RawSeries,
    Selection,
    Selector,
    SeriesSource,
    WindowQuery,
)
from spanhouse_query.store_access.compute_budget import ComputationTooLarge, check_deadline

# The engine cannot be interrupted within a statement of these, which take three seconds at worst.
_MAX_REGEX_STEPS = 100_000_000

type MatchGroups = Callable[[Sequence[str], str], Awaitable[Sequence[Sequence[str] | None]]]
"""Returns the groups of a regular expression for each text: `clickhouse.matchers.match_groups`."""


class SelectorReader:
    """A reader for the series of one PromQL query, which looks up the series of each selector only once.

    lookback: greatest age of the newest sample in an instant vector, in milliseconds.
    """

    def __init__(self, source: SeriesSource, match_groups: MatchGroups, call: EventLoopCaller, lookback: int) -> None:
        self._source = source
        self._match_groups = match_groups
        self._call = call
        self.lookback = lookback
        self._selections: dict[tuple[Selector, int, int], Selection] = {}

    def match_groups(self, texts: Sequence[str], expression: str) -> Mapping[str, Sequence[str] | None]:
        """Match a regular expression against several strings, and return the groups of each match.

        Each result begins with the whole match. It is None if the expression does not match the whole text.
        """
        groups: list[Sequence[str] | None] = []
        for batch in _divide(texts, _MAX_REGEX_STEPS // estimate_size(expression)):
            check_deadline()
            groups += self._call(partial(self._match_groups, batch, expression))
        return dict(zip(texts, groups, strict=True))

    def evaluate(self, node: VectorSelector, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        """Evaluate a range function for the series that a PromQL selector matches.

        The caller has to apply the selector's modifiers `offset` and `@`.
        """
        selection = self._select(selector_of(node), query.steps.start - query.window, query.steps.last)
        matrix = self._call(lambda: self._source.evaluate(selection, query, grouping))
        if matrix.labels:
            check_metric_types(query.plain.function, selection)
        return matrix

    def samples(self, node: VectorSelector, after: int, until: int) -> Sequence[RawSeries]:
        """Return the samples of a PromQL selector in the time range (after, until], in unix milliseconds."""
        selection = self._select(selector_of(node), after, until)
        return self._call(lambda: self._source.samples(selection, after, until))

    def _select(self, selector: Selector, start: int, end: int) -> Selection:
        key = (selector, start, end)
        if key not in self._selections:
            self._selections[key] = self._call(lambda: self._source.select(*key))
        return self._selections[key]


def _divide(texts: Sequence[str], max_length: int) -> list[list[str]]:
    """Divide texts into batches of limited length. Raises ComputationTooLarge if a single text is longer."""
    batches: list[list[str]] = []
    length = 0
    for text in texts:
        if len(text) > max_length:
            raise ComputationTooLarge(
                f"a label of {len(text):,} characters exceeds the limit of {max_length:,} for this regular expression; "
                "use a shorter expression, or fewer repetitions"
            )
        if not batches or length + len(text) > max_length:
            batches.append([])
            length = 0
        batches[-1].append(text)
        length += len(text)
    return batches
