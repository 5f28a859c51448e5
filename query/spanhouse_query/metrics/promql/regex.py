"""The groups of regular expressions in RE2 syntax. ClickHouse checks the rest of the syntax and evaluates them."""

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


def check_parentheses(expression: str) -> None:
    """Raise BadExpression if a regular expression closes a group that it has not opened.

    The PromQL parser and ClickHouse only see the expression inside the group that anchors it, where `a)|(b` is valid.
    """
    depth = 0
    for token in _TOKEN.finditer(expression):
        depth += token[0].startswith("(") - (token[0] == ")")
        if depth < 0:
            raise BadExpression(f"invalid regular expression {expression!r}: unexpected ) at position {token.start()}")


def group_names(expression: str) -> dict[str, int]:
    """Return the names of the groups in a regular expression, with the number of each group."""
    groups = [token for token in _TOKEN.finditer(expression) if token[1] or token[0] == "("]
    return {group[1]: number for number, group in enumerate(groups, 1) if group[1]}
