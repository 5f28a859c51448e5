"""A change that points to a node, and the text of its evidence.

A change counts as evidence if it is significant and large enough, and is strong if it meets stricter limits. Its `z` is
its size in standard deviations. Tests count traces, not spans, because the calls of one trace are not independent.
"""

import math
import time
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.groups import Integers
from spanhouse_runtime.units import SECOND_NS, humanize_duration

from spanhouse_query.explain.answer import Evidence, SharedPlace
from spanhouse_query.explain.forest import Forest
from spanhouse_query.filters.formatting import format_value
from spanhouse_query.service_map.answer import label
from spanhouse_query.traces.statistics import LIKELY_Z

MIN_FACTOR = 1.5
MIN_ADDED_SHARE = 0.05
"""Of the usual duration of the requests that are affected."""

CONSEQUENCE = 0.25
"""Factor for the score of a change that follows from another one."""

_LIKELY_ADDED_SHARE = 0.25
_MAX_NAME_LENGTH = 100
_MAX_FILTER_VALUES = 20


def no_spans() -> Integers:
    return np.zeros(0, np.int64)


@dataclass(frozen=True, slots=True)
class Finding:
    """A change at one node, which is evidence for a cause.

    is_strong: whether it can make a cause likely.
    other: a node that is the cause if `node` is not.
    has_both_ends: whether no evidence tells `node` from `other`.
    is_harm: whether it is harm even if requests succeed in time, as with work that is left out.
    is_mean_of_all: whether the times of its evidence include the unaffected spans of the window.
    affected, unaffected: indexes of spans in the forest whose attributes may show what they have in common.
    subject: what was measured, if several searches can find it.
    calls: those whose statement shows what takes the time.
    """

    node: str
    evidence: Evidence
    score: float
    is_strong: bool
    other: str = ""
    affected: Integers = field(default_factory=no_spans)
    unaffected: Integers = field(default_factory=no_spans)
    subject: Hashable = None
    calls: Integers = field(default_factory=no_spans)
    shared: SharedPlace | None = None
    has_both_ends: bool = False
    is_harm: bool = False
    is_mean_of_all: bool = True

    def weakened(self) -> Finding:
        """Return this finding as the consequence of another change."""
        return replace(self, score=CONSEQUENCE * self.score, is_strong=False)


def rate_slowdown(z: float, share: float) -> tuple[float, bool]:
    """Return the score of added time, and whether it is strong. share: its part of the usual duration."""
    return z * math.log2(1 + share), z >= LIKELY_Z and share >= _LIKELY_ADDED_SHARE


def shown(name: str) -> str:
    """Return a name for a sentence: in one line, and not too long."""
    text = label(name[: 2 * _MAX_NAME_LENGTH])
    return text if len(text) <= _MAX_NAME_LENGTH else f"{text[: _MAX_NAME_LENGTH - 1]}…"


def name_request(forest: Forest, span: int) -> str:
    """Return the name and service of a span's request, or of the span itself if that request has a rare name."""
    request = forest.own_request[span]
    named = span if forest.common_name[span] and not forest.common_name[request] else request
    return f"{shown(forest.names[forest.title[named]])} in {shown(forest.service_of(span))}"


def name_operation(forest: Forest, span: int) -> str:
    """Return the words for a span: its request, and its own name if it does not stand for that."""
    request = forest.own_request[span]
    fails_alone = forest.spans.error[span] and not forest.spans.error[request]
    is_named = forest.common_name[span] and forest.common_name[request] and (forest.is_minor_step[span] or fails_alone)
    return name_request(forest, span) + (f" (step {shown(forest.name_of(span))})" if is_named else "")


def quoted(text: str) -> str:
    return f'"{label(text)}"'


def add_detail(evidence: Evidence, opening: str, detail: str) -> None:
    evidence.text, evidence.detail = f"{evidence.text[:-1]}{opening} {detail}.", detail


def format_times(count: int) -> str:
    return "once" if count == 1 else f"{count:,} times"


def format_share(share: float) -> str:
    return f"{100 * share:.0f} %" if share >= 0.0995 or not share else f"{100 * share:.2g} %"


def format_number(number: float) -> str:
    return f"{number:,.0f}" if abs(number) >= 10 else f"{number:.2g}"


def describe_change(before_ns: float, after_ns: float) -> str:
    return f"{humanize_duration(round(after_ns))} instead of {humanize_duration(round(before_ns))}"


def format_clock(instant: int) -> str:
    return time.strftime("%H:%M:%S UTC", time.gmtime(instant // SECOND_NS))


def most_frequent(values: NDArray[np.integer[Any]]) -> int:
    distinct, counts = np.unique(values, return_counts=True)
    return int(distinct[counts.argmax()])


def filter_of(forest: Forest, spans: Integers, *conditions: str) -> str:
    """Return a filter for the services and operations of some spans, with further conditions."""
    services = [forest.names[index] for index in np.unique(forest.spans.service[spans]).tolist()]
    operations = [forest.names[index] for index in np.unique(forest.spans.name[spans]).tolist()]
    parts = [is_among("service", services), is_among("operation", operations), *conditions]
    return " and ".join(filter(None, parts))


def is_among(field_name: str, values: Iterable[str]) -> str:
    """Return the condition that a field has one of the values, or no condition if they are too many."""
    texts = sorted(format_value(value, "string") for value in values)
    if len(texts) > _MAX_FILTER_VALUES:
        return ""
    return f"{field_name} = {texts[0]}" if len(texts) == 1 else f"{field_name} in ({', '.join(texts)})"
