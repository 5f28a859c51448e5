"""The points and spans that scrapers and checks produce. Times are unix nanoseconds."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, TypeAlias

Attributes: TypeAlias = Mapping[str, str | int]


@dataclass(frozen=True, slots=True)
class Metric:
    """The description of a metric.

    kind: the points of a `counter` are monotonic deltas, and those of an `up_down_counter` are cumulative.
    """

    name: str
    unit: str
    description: str
    kind: Literal["gauge", "counter", "up_down_counter"] = "gauge"


@dataclass(frozen=True, slots=True)
class Exemplar:
    """Details of a point that would create too many series as its attributes, and the span that belongs to it."""

    attributes: Attributes = field(default_factory=dict)
    trace_id: bytes = b""
    span_id: bytes = b""


@dataclass(frozen=True, slots=True)
class Point:
    """A data point. value: None if there is no recorded value, which also ends the series. start: of a sum."""

    metric: Metric
    at: int
    value: float | None
    attributes: Attributes = field(default_factory=dict)
    start: int = 0
    exemplar: Exemplar | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Span:
    """A span of the kind CLIENT. error: its status message, if it failed. events: their times and names."""

    name: str
    trace_id: bytes
    span_id: bytes
    parent_id: bytes = b""
    start: int
    end: int
    attributes: Attributes
    error: str = ""
    events: Sequence[tuple[int, str]] = ()


Emit: TypeAlias = Callable[[Sequence[Point], Sequence[Span]], None]
"""Function that queues points and spans for delivery, without blocking."""
