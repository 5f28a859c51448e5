"""Retries that multiply, because several services of a path repeat their failed calls."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

from spanhouse_query.instrumentation.calls import Call
from spanhouse_query.instrumentation.findings import Occurrence

_MIN_TRACES = 3
_MAX_PATH_LENGTH = 20
# A client that repeats a call after such a status has changed it, for example by adding credentials.
_REJECTED = re.compile(r"(?!408|429)4\d\d")


def find_multiplied_retries(calls: Sequence[Call]) -> Iterator[Occurrence]:
    attempts = _find_attempts(calls)
    bursts: defaultdict[tuple[Call, tuple[str, ...]], list[tuple[Call, Call]]] = defaultdict(list)
    for call in attempts:
        path = _path_from_first_retry(call, attempts)
        if len(path) > 1:
            services = (*(step.span.service for step in path), call.callee)
            bursts[attempts[path[0]][0], services].append((path[0], call))
    by_path: defaultdict[tuple[str, ...], list[tuple[Call, list[Call]]]] = defaultdict(list)
    for (first, services), pairs in bursts.items():
        if len({outer for outer, _ in pairs}) > 1:
            by_path[services].append((first, [inner for _, inner in pairs]))
    for services, examples in by_path.items():
        if (traces := len({first.trace_id for first, _ in examples})) >= _MIN_TRACES:
            first, inner = max(examples, key=lambda example: len(example[1]))
            path_text, count = " → ".join(services), sum(len(calls) for _, calls in examples)
            text = (
                f"Retries multiply along {path_text} in {traces:,} traces. In the example, {services[0]} makes "
                f"{len(attempts[first]):,} attempts, and {services[-2]} up to "
                f"{max(len(attempts[call]) for call in inner):,} for each request, so that one call becomes "
                f"{len(inner):,} calls to {services[-1]}."
            )
            yield Occurrence(
                "multiplied_retries", services[0], first.trace_id, first.span.id, text, services[-2], path_text, count
            )


def _find_attempts(calls: Sequence[Call]) -> dict[Call, list[Call]]:
    """Return all attempts for each call that is a retry or was retried."""
    groups: defaultdict[object, list[Call]] = defaultdict(list)
    for call in calls:
        groups[call.trace_id, call.request.id, _site(call), call.operation.target, call.operation.query].append(call)
    # Code that also repeats a call after a success is a loop, even in a trace in which all its calls fail.
    loops = {_site(call) for group in groups.values() for call in group[:-1] if not call.has_failed}
    attempts: dict[Call, list[Call]] = {}
    for group in groups.values():
        if len(group) > 1 and _site(group[0]) not in loops and all(_is_retry(*pair) for pair in pairwise(group)):
            attempts |= dict.fromkeys(group, group)
    return attempts


def _site(call: Call) -> tuple[str, ...]:
    return call.span.service, call.request.operation, call.span.operation, call.operation.peer, call.operation.port


def _is_retry(previous: Call, call: Call) -> bool:
    # The span of an aborted call can end a moment after the next one has begun.
    is_later = call.span.start >= previous.span.end - previous.span.duration // 10
    is_other_callee = previous.server and call.server and previous.callee != call.callee
    return is_later and not is_other_callee and not _REJECTED.fullmatch(previous.operation.status)


def _path_from_first_retry(call: Call, attempts: Mapping[Call, Sequence[Call]]) -> list[Call]:
    path = [call]
    while (outer := path[-1].outer) and len(path) < _MAX_PATH_LENGTH:
        path.append(outer)
    while path[-1] not in attempts:
        path.pop()
    return path[::-1]
