"""The syntax tree of LogQL's selectors, pipelines and range functions."""

from dataclasses import dataclass
from typing import Literal, NamedTuple

from spanhouse_query.compat.loki.templates import LineTemplate
from spanhouse_query.metrics.series import Matcher

type Unit = Literal["number", "duration", "bytes"]
type JsonPath = tuple[str | int, ...]


class IpRange(NamedTuple):
    first: str
    last: str


@dataclass(frozen=True, slots=True)
class Comparison:
    """A label filter such as `took > 5s`. value: the nanoseconds of a duration, or else as it was written."""

    name: str
    operator: str
    value: str
    unit: Unit


@dataclass(frozen=True, slots=True)
class IpFilter:
    name: str
    addresses: IpRange
    is_negated: bool


@dataclass(frozen=True, slots=True)
class Connective:
    operator: Literal["AND", "OR"]
    operands: tuple[LabelFilter, ...]


@dataclass(frozen=True, slots=True)
class LineFilter:
    """Requires one of the alternatives in the line, or none of them. Patterns have become regular expressions."""

    alternatives: tuple[str | IpRange, ...]
    is_regex: bool
    is_negated: bool


@dataclass(frozen=True, slots=True)
class Json:
    """The stage `json`.

    paths: the labels to extract; without any, all members become labels.
    """

    paths: tuple[tuple[str, JsonPath], ...]


@dataclass(frozen=True, slots=True)
class Logfmt:
    """The stage `logfmt`.

    keys: the labels to extract; without any, all pairs become labels.
    """

    keys: tuple[tuple[str, str], ...]
    is_strict: bool


@dataclass(frozen=True, slots=True)
class Captures:
    """The parser `regexp` or `pattern`. groups: the number of each label's group. fit: matches the intended lines.

    expects_runtime_prefix: whether it was written for the time, stream and tag that containerd puts before a line.
    """

    regex: str
    groups: tuple[tuple[str, int], ...]
    fit: str
    expects_runtime_prefix: bool


@dataclass(frozen=True, slots=True)
class Unpack:
    pass


@dataclass(frozen=True, slots=True)
class Decolorize:
    pass


@dataclass(frozen=True, slots=True)
class LineFormat:
    template: LineTemplate


@dataclass(frozen=True, slots=True)
class LabelFormat:
    """The stage `label_format`.

    assignments: for each label a template, or the label that is renamed to it.
    """

    assignments: tuple[tuple[str, LineTemplate | str], ...]


@dataclass(frozen=True, slots=True)
class Drop:
    labels: tuple[str | Matcher, ...]


@dataclass(frozen=True, slots=True)
class Keep:
    labels: tuple[str | Matcher, ...]


@dataclass(frozen=True, slots=True)
class Unwrap:
    name: str
    unit: Unit


# `isinstance` needs these two as plain unions.
LabelFilter = Matcher | Comparison | IpFilter | Connective
Parser = Json | Logfmt | Captures | Unpack
type Stage = LabelFilter | LineFilter | Parser | Decolorize | LineFormat | LabelFormat | Drop | Keep | Unwrap


@dataclass(frozen=True, slots=True)
class LogQuery:
    selector: tuple[Matcher, ...]
    stages: tuple[Stage, ...] = ()


@dataclass(frozen=True, slots=True)
class RangeCall:
    """A function of the records in a window, such as `rate({app="shop"}[5m])`. window, offset: in milliseconds."""

    function: str
    logs: LogQuery
    window: int
    offset: int = 0
    quantile: float = 0
    by: tuple[str, ...] | None = None
    without: tuple[str, ...] = ()
