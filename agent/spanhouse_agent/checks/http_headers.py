"""The conditions for the headers of a response."""

from __future__ import annotations

import operator
from collections.abc import Callable

from spanhouse_agent.checks import regex
from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.http_response import Response

_COMPARISONS: dict[str, Callable[[str, str], bool]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "contains": operator.contains,
    "excludes": lambda value, part: part not in value,
    "exists": lambda _value, _operand: True,
    "absent": lambda _value, _operand: False,
}


async def verify_headers(attempt: Attempt, response: Response) -> None:
    """Raise a Failure unless all conditions hold. Messages do not show values, because they may be secrets."""
    for condition in attempt.check.expect.headers:
        name, comparison, operand = condition["name"], condition["operator"], condition["value"]
        if (value := response.combined_header(name)) is None:
            if comparison == "absent":
                continue
            raise Failure("content", f"the response has no header {name}")
        if comparison == "matches":
            holds = await regex.search(attempt, operand, [value]) is not None
        elif comparison in _COMPARISONS:
            holds = _COMPARISONS[comparison](value, operand)
        else:
            raise Failure("unsupported", f"this version of the agent has no condition {comparison!r} for headers")
        if not holds:
            raise Failure("content", f"the headers do not satisfy `{condition['text']}`")
