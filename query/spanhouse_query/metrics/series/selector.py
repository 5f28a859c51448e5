"""PromQL selectors, which are conditions on the labels of series."""

from dataclasses import dataclass, field
from typing import Literal

from spanhouse_query.metrics.series.labels import METRIC_NAME

type MatchOperator = Literal["=", "!=", "=~", "!~"]
POINT_LABELS = ("le", "quantile")
"""Labels that come from data points, not from the stored series."""
LABEL_NAMES = ""
"""For `Selector.listed`, which then asks for the names of all labels."""


@dataclass(frozen=True, slots=True)
class Matcher:
    """A condition on one label in a PromQL selector. Regular expressions have RE2 syntax and match the whole value."""

    name: str
    operator: MatchOperator
    value: str


type Alternatives = tuple[tuple[Matcher, ...], ...]
"""Lists of matchers that `or` joins: all matchers of at least one list have to hold."""


@dataclass(frozen=True, slots=True)
class Selector:
    """A PromQL selector, which matches series that satisfy all matchers of at least one alternative.

    A missing label has an empty value. The metric name is a matcher on `__name__`, with the name in Prometheus or in
    OpenTelemetry. names: whether results name labels as in Prometheus or as in OpenTelemetry; None to follow the
    selector (docs/reference/promql.md). listed: if set, the caller only lists the values of this label, so series that
    add no value may be left out.
    """

    alternatives: Alternatives = field(default=((),))
    names: Literal["prometheus", "opentelemetry"] | None = None
    listed: str | None = None

    @property
    def metric_name(self) -> str:
        """The only metric name that the selector can match, or an empty text."""
        names = {
            next((matcher.value for matcher in matchers if (matcher.name, matcher.operator) == (METRIC_NAME, "=")), "")
            for matchers in self.alternatives
        }
        return names.pop() if len(names) == 1 else ""

    @property
    def point_matchers(self) -> Alternatives:
        """The matchers on the labels `le` and `quantile` in each alternative.

        These matchers are applied when data points are read.
        """
        return tuple(
            dict.fromkeys(
                tuple(matcher for matcher in matchers if matcher.name in POINT_LABELS) for matchers in self.alternatives
            )
        )

    def is_independent(self, label: str) -> bool:
        """Return whether the selector's matchers on a label can be applied without regard to its other matchers."""
        own = {frozenset(matcher for matcher in matchers if matcher.name == label) for matchers in self.alternatives}
        others = {frozenset(matcher for matcher in matchers if matcher.name != label) for matchers in self.alternatives}
        return len(own) == 1 or len(others) == 1
