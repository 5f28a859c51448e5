"""The groups of regular expressions in RE2 syntax. ClickHouse checks the rest of the syntax and evaluates them."""

import math
import re

from spanhouse_query.metrics.promql.errors import BadExpression

# Parentheses, and the parts in which they are plain text. These need no end, so that the search takes linear time.
_TOKEN = re.compile(
    r"""
      \\Q.*?(?:\\E|\Z) | \\.                      # quoted text, escape
    | \[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]?    # character class
    | \(\?P?<(\w+)> | \(\? | \( | \)
    """,
    re.DOTALL | re.VERBOSE,
)
_REPETITION = re.compile(r"\{(?:\d{1,4},)?(\d{1,4}),?\}")
_MAX_REPETITIONS = 1000  # RE2's limit, also for nested ones


def estimate_size(expression: str) -> int:
    """Return about the most steps that RE2 takes for a character. `(ab){100}` has 100 copies of `ab`."""
    repetitions = math.prod(sorted(max(1, int(count)) for count in _REPETITION.findall(expression))[-10:])
    return max(1, len(expression)) * min(repetitions, _MAX_REPETITIONS)


def check_parentheses(expression: str) -> int:
    """Return how deeply the groups of a regular expression nest. Raises BadExpression if it closes too many.

    The PromQL parser and ClickHouse only see the expression inside the group that anchors it, where `a)|(b` is valid.
    """
    depth = greatest_depth = 0
    for token in _TOKEN.finditer(expression):
        depth += token[0].startswith("(") - (token[0] == ")")
        if depth < 0:
            raise BadExpression(f"invalid regular expression {expression!r}: unexpected ) at position {token.start()}")
        greatest_depth = max(greatest_depth, depth)
    return greatest_depth


def group_names(expression: str) -> dict[str, int]:
    """Return the names of the groups in a regular expression, with the number of each group."""
    groups = [token for token in _TOKEN.finditer(expression) if token[1] or token[0] == "("]
    return {group[1]: number for number, group in enumerate(groups, 1) if group[1]}
