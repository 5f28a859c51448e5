"""The sampled stacks of a trace or a span, as a section of a report."""

from collections.abc import Sequence

from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import duration, quote, span_filter
from spanhouse_query.traces.stacks import StackFrame, parse_stacks

_TITLE = "Sampled stacks (time, then frames from the innermost; ~ marks libraries)"
_MAX_STACK_LENGTH = 1000


async def add_trace_stacks(report: Report, source: Source, trace_id: str) -> None:
    time_range = await source.find_trace_range(trace_id)
    answer = await source.get("slow_code", q=span_filter(trace_id=trace_id), **time_range)
    rows = []
    for stack in answer["stacks"]:
        frames = [StackFrame(**frame) for frame in stack["frames"]]
        rows.append(f"{_row(stack['duration_ns'], frames, stack['markers'])} span_id={stack['span_id']}")
    note = ", only the longest" if answer["meta"]["truncated"] else ""
    report.add(_TITLE + note, rows, advice="pass a span_id")


def add_span_stacks(report: Report, attribute: str) -> bool:
    """Add the stacks in a span's attribute, and return whether it has any."""
    stacks = parse_stacks(attribute).most_common()
    report.add(_TITLE, (_row(time * MILLISECOND_NS, stack.frames, stack.markers) for stack, time in stacks))
    return bool(stacks)


def _row(duration_ns: int, frames: Sequence[StackFrame], markers: Sequence[str]) -> str:
    calls = " < ".join(map(str, reversed(frames)))
    text = " ".join([*(f"[{marker}]" for marker in markers), calls])
    return f"{duration(duration_ns)} {quote(text.strip(), _MAX_STACK_LENGTH)}"
