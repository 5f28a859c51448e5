"""Classes for parsed TraceQL queries, which search for traces or compute metrics from their spans."""

from dataclasses import dataclass
from typing import Literal

from spanhouse_query.filters.ast import Attribute, Field, Node, Operator

type Numbering = Literal["nestedSetParent", "nestedSetLeft", "nestedSetRight"]
type MetricFunction = Literal[
    "rate",
    "count_over_time",
    "sum_over_time",
    "avg_over_time",
    "min_over_time",
    "max_over_time",
    "quantile_over_time",
    "histogram_over_time",
    "compare",
]
type ArithmeticOperator = Literal["+", "-", "*", "/"]


@dataclass(frozen=True, slots=True)
class SearchQuery:
    """A TraceQL query that searches for traces.

    spans: condition on the spans to find. by: fields and attributes whose values divide the spans of a trace into
    groups.
    select: further fields and attributes of each span to return.
    numbers: names of Tempo's numbers for the position of a span in its trace, if these should be returned too.
    """

    spans: Node
    by: tuple[Field | Attribute, ...] = ()
    select: tuple[Field | Attribute, ...] = ()
    numbers: tuple[Numbering, ...] = ()


@dataclass(frozen=True, slots=True)
class Selection:
    """The spans that TraceQL's function `compare` compares with all other spans.

    top: how many values of each attribute to return.
    between: start and end in unix nanoseconds, if only spans that start in this time belong to the selection.
    """

    spans: Node
    top: int = 10
    between: tuple[int, int] | None = None


@dataclass(frozen=True, slots=True)
class Metric:
    """A TraceQL function that computes a number from spans, such as `rate()`, for each time step and group.

    of: the field or attribute to aggregate; None to count spans. by: fields and attributes whose values define the
    groups.
    """

    function: MetricFunction
    of: Field | Attribute | None = None
    quantiles: tuple[float, ...] = ()
    by: tuple[Field | Attribute, ...] = ()
    selection: Selection | None = None


@dataclass(frozen=True, slots=True)
class Top:
    """Stage of a TraceQL query that returns only the `count` greatest or smallest values of each time step."""

    count: int
    greatest: bool


@dataclass(frozen=True, slots=True)
class Threshold:
    """Stage of a TraceQL query that returns only values which satisfy a comparison. Durations are in seconds."""

    operator: Operator
    value: float


@dataclass(frozen=True, slots=True)
class MetricsQuery:
    """A TraceQL query that computes a metric from spans.

    spans: condition on these spans. stages: further steps that select values of the metric, in this order.
    """

    spans: Node
    metric: Metric
    stages: tuple[Top | Threshold, ...] = ()


@dataclass(frozen=True, slots=True)
class MetricsCalculation:
    """Arithmetic between two metrics, or a metric and a number. stages: select values of the result, in this order."""

    operator: ArithmeticOperator
    left: MetricsOperand
    right: MetricsOperand
    stages: tuple[Top | Threshold, ...] = ()


type MetricsOperand = MetricsQuery | MetricsCalculation | float
