"""The findings of a trace's analysis as sentences."""

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from spanhouse_runtime.units import humanize_measure

from spanhouse_query.traces.normalization import omit_columns

type Json = Mapping[str, Any]

_MAX_OPERATIONS = 3
_MIN_SHARE = 0.001


def _name_call(row: Json) -> str:
    return omit_columns(row["step"]) + (f" at {row['target']}" if row["target"] else "")


def describe_findings(
    analysis: Json, quote: Callable[[str], str] = str, name_call: Callable[[Json], str] = _name_call
) -> Iterator[str]:
    """Yield a sentence for each finding. quote, name_call: format the names and calls that applications have sent."""

    def operation(row: Json) -> str:
        return f"{quote(row['service'])} {quote(row['operation'])}"

    def duration(nanoseconds: int) -> str:
        return humanize_measure(nanoseconds, "ns")

    for row in analysis["operations"][:_MAX_OPERATIONS]:
        if row["share"] >= _MIN_SHARE:
            share = humanize_measure(row["share"], "ratio")
            yield f"{operation(row)} has {share} of the critical path, {duration(row['critical_ns'])}"
    for row in analysis["repeated"]:
        calls = f"{row['calls']:,} times {'in sequence' if row['in_turn'] else 'in parallel'}"
        yield f"{operation(row['parent'])} calls {name_call(row)} {calls}, {duration(row['duration_ns'])}"
    for row in analysis["retries"]:
        yield f"{name_call(row)} {'succeeded' if row['succeeded'] else 'failed'} after {len(row['spans'])} attempts"
    for row in analysis["queued"]:
        yield f"A message waited {duration(row['waited_ns'])} for {operation(row['consumer'])}"
    for row in analysis["clock_skew"]:
        yield f"The clocks of {quote(row['caller'])} and {quote(row['callee'])} differ by {duration(row['offset_ns'])}"
    for row in analysis["missing_parents"]:
        yield f"The parent of {operation(row['children'][0])} has not arrived"
