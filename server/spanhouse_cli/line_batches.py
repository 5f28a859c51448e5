"""Where a batch of lines can end. The server joins only the lines of one request."""

from collections.abc import Sequence

from spanhouse_runtime.log_layers import Line, read_streams
from spanhouse_runtime.stack_traces import MAX_MESSAGE_LINES, find_stack_traces

_HOLD_SECONDS = 0.5
_PART_HOLD_SECONDS = 10.0  # the rest of a line can stay in the buffer of its program
_MAX_RECORD_LINES = 2000
_MAX_GAP_LINES = 2  # within a stack trace, whose next part may not have been read yet


def find_batch_end(lines: Sequence[bytes], limit: int) -> int:
    """Return how many lines, up to a limit, can be sent without dividing a record."""
    start = max(0, limit - _MAX_RECORD_LINES)
    extents = []
    for stream in read_streams(lines[start : limit + _MAX_RECORD_LINES]):
        extents += [(line.indexes[0], line.indexes[-1]) for line in stream]
        extents += [(stream[trace[0]].indexes[0], stream[trace[-1]].indexes[-1]) for trace in _find_traces(stream)]
    end = limit - start
    for first, last in sorted(extents, reverse=True):
        if first < end <= last:
            end = first
    return start + end


def count_complete(lines: Sequence[bytes], ages: Sequence[float], *, joins_traces: bool) -> int:
    """Return how many lines no later one will be joined to. ages: the seconds since each line was read."""
    start = max(0, len(lines) - _MAX_RECORD_LINES)
    limit = len(lines)
    for stream in read_streams(lines[start:]):
        stream_ages = [ages[start + line.indexes[-1]] for line in stream]
        end = len(stream)
        while end and stream[end - 1].is_partial and stream_ages[end - 1] < _PART_HOLD_SECONDS:
            end -= 1
        if joins_traces:
            # The newest lines may turn out to begin or continue a stack trace.
            end -= sum(age < _HOLD_SECONDS for age in stream_ages[:end][-MAX_MESSAGE_LINES:])
        if end < len(stream):
            open_traces = [trace.start for trace in _find_traces(stream) if trace.stop + _MAX_GAP_LINES >= end]
            first_held = stream[min([end, *open_traces])]
            limit = min(limit, start + first_held.indexes[0])
    return find_batch_end(lines, limit)


def _find_traces(stream: Sequence[Line]) -> list[range]:
    return find_stack_traces([line.text for line in stream])
