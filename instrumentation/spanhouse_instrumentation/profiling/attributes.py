"""The attributes `spanhouse.profile.*`, which summarize the samples of a span."""

from __future__ import annotations

import re
from collections import Counter, defaultdict

from spanhouse_instrumentation.profiling.stacks import Stack

_MAX_STACKS = 8
_MAX_LENGTH = 4096
_ANONYMOUS = re.compile(r"(\.<\w+>)+$")  # such as .<locals>.<listcomp>
_EXPRESSIONS = ("<lambda>", "<genexpr>", "<listcomp>", "<setcomp>", "<dictcomp>")  # all that Python 3.10 calls them


def describe(samples: Counter[Stack], max_length: int | None = None) -> dict[str, str | int]:
    """Return the attributes for the milliseconds of each stack. The empty stack stands for all that are not listed."""
    lines: defaultdict[tuple[str, str], Counter[int]] = defaultdict(Counter)
    for stack, milliseconds in samples.items():
        code = [frame for frame in stack if frame.file and frame.function not in _EXPRESSIONS]
        if candidates := [frame for frame in code if frame.is_own] or code:
            innermost = candidates[-1]
            lines[_ANONYMOUS.sub("", innermost.function), innermost.file][innermost.line] += milliseconds
    if not lines:
        return {}
    function, file = max(lines, key=lambda key: lines[key].total())
    [(line, _)] = lines[function, file].most_common(1)
    return {
        "spanhouse.profile.stacks": _fold(samples, min(max_length or _MAX_LENGTH, _MAX_LENGTH)),
        "spanhouse.profile.function": function,
        "spanhouse.profile.location": f"{file}:{line}",
        "spanhouse.profile.function_ms": round(lines[function, file].total()),
    }


def _fold(samples: Counter[Stack], max_length: int) -> str:
    """Return a line for each of the slowest stacks that fits. The SDK would cut a longer text within a number."""
    if len(samples) > _MAX_STACKS:
        samples = _merge_library_calls(samples)
    remaining_ms = samples.total()
    free_length = max_length - len(f"[other] {remaining_ms:.0f}")
    lines = []
    for stack, milliseconds in samples.most_common(_MAX_STACKS):
        line = _format_line(stack, milliseconds, free_length)
        if stack and len(line) < free_length:
            lines.append(line)
            free_length -= len(line) + 1
            remaining_ms -= milliseconds
    if remaining_ms >= 1:
        lines.append(f"[other] {remaining_ms:.0f}")
    return "\n".join(lines)


def _format_line(stack: Stack, milliseconds: int, free_length: int) -> str:
    """Format a stack, without the callers of its innermost own function as far as they do not fit."""
    frames = list(stack)
    callers = [frame for frame in stack if frame.is_own][:-1]
    while True:
        line = f"{';'.join(map(str, frames))} {milliseconds:.0f}"
        if len(line) < free_length or not callers:
            return line
        frames.remove(callers.pop(0))


def _merge_library_calls(samples: Counter[Stack]) -> Counter[Stack]:
    """Add up stacks that differ only within the library function that the program called."""
    merged: Counter[Stack] = Counter()
    for stack, milliseconds in samples.items():
        last_own = max((index for index, frame in enumerate(stack) if frame.is_own), default=len(stack))
        markers = [frame for frame in stack[last_own + 2 :] if not frame.file]
        merged[(*stack[: last_own + 2], *markers)] += milliseconds
    return merged
