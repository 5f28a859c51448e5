"""The conditions for the body of a response."""

from __future__ import annotations

import json
import operator
from collections.abc import Mapping, Sequence
from typing import Any

from spanhouse_agent.checks import regex
from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.failure import Failure

MISSING = object()
_ORDERINGS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


async def verify_body(attempt: Attempt, texts: Sequence[str], is_cut: bool) -> None:
    """Raise a Failure unless all conditions hold. texts: the body in each character set that it may have."""
    expect = attempt.check.expect
    if expect.body_excludes and any(expect.body_excludes in text for text in texts):
        raise Failure("content", f"the body contains {expect.body_excludes!r}")
    if problem := await describe_missing_text(attempt, texts):
        raise Failure("content", f"{'the first MiB of the body' if is_cut else 'the body'} {problem}")
    if is_cut and (expect.body_excludes or expect.body_json):
        raise Failure("unsupported", "body_excludes and body_json need the whole body, which is larger than 1 MiB")
    if expect.body_json:
        document = parse_json(texts)
        for condition in expect.body_json:
            _verify_value(document, condition)


async def describe_missing_text(attempt: Attempt, texts: Sequence[str]) -> str:
    """Return which expected text or match the body lacks, or nothing."""
    expect = attempt.check.expect
    if not any(expect.body in text for text in texts):
        return f"does not contain {expect.body!r}"
    if expect.body_matches and await regex.search(attempt, expect.body_matches, texts) is None:
        return f"does not match `{expect.body_matches}`"
    return ""


def parse_json(texts: Sequence[str]) -> Any:
    # JSON is UTF-8, which is the last text, whatever the header says, unless that gives invalid characters.
    try:
        return json.loads(texts[0] if "\N{REPLACEMENT CHARACTER}" in texts[-1] else texts[-1])
    except (ValueError, RecursionError):
        raise Failure("content", "the body is not valid JSON") from None


def find_value(value: Any, path: Sequence[str | int]) -> Any:
    """Return the value at the end of a path, or MISSING."""
    for step in path:
        is_index = isinstance(value, list) and isinstance(step, int) and -len(value) <= step < len(value)
        if not is_index and not (isinstance(value, dict) and step in value):
            return MISSING
        value = value[step]
    return value


def _verify_value(document: Any, condition: Mapping[str, Any]) -> None:
    """Compare a value. Messages do not show it, because it may be a secret."""
    if (value := find_value(document, condition["path"])) is MISSING:
        raise Failure("content", f"the body has no value for `{condition['text']}`")
    expected = json.loads(condition["value"])
    if compare := _ORDERINGS.get(condition["operator"]):
        holds = type(value) in (int, float) and compare(value, expected)
    else:
        is_equal = value == expected and isinstance(value, bool) == isinstance(expected, bool)
        holds = is_equal == (condition["operator"] == "==")
    if not holds:
        raise Failure("content", f"the body does not satisfy `{condition['text']}`")
