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
# The greatest count of a repetition, and whether it applies to a group or to another repetition.
_REPETITION = re.compile(r"(?:(?<=([)}?*+\s]))|)\{(?:[\d\s]*+,(?=\s*+\d))?[0\s]*+(\d{1,9})[\s,]*+\}")
_MAX_REPETITIONS = 1000  # RE2's limit, also for nested ones
# The parser of PromQL compiles each expression with Unicode. These are the microseconds that it takes for some parts.
_COSTS = (
    (re.compile(r"\\[wWpP]"), 1000),
    (re.compile(r"\\[dD]"), 100),
    (re.compile(r"[.\[\\]"), 10),
)
_EXPRESSION_COST = 1000
_WIDE_RANGE, _WIDE_RANGE_COST = re.compile(r"-(?:\\[xuU]|[^\x00-\x7f])|\\[pP]"), 25_000  # if the case is ignored
_MAX_COST = 250_000  # at this size of the repeated parts, it gives up
_IGNORES_CASE, _IGNORES_SPACES = (re.compile(rf"\(\?[a-zA-Z]*{flag}") for flag in "ix")


def estimate_size(expression: str) -> int:
    """Return about the most steps that RE2 takes for a character."""
    return max(1, len(expression)) * _count_copies(expression)


def estimate_compilation(expression: str) -> int:
    """Return about the most microseconds that the parser of PromQL takes for a regular expression."""
    once = len(expression) + sum(len(part.findall(expression)) * cost for part, cost in _COSTS)
    if _IGNORES_CASE.search(expression):
        once += len(_WIDE_RANGE.findall(expression)) * _WIDE_RANGE_COST
    copies = _MAX_REPETITIONS if _IGNORES_SPACES.search(expression) else _count_copies(expression)
    return _EXPRESSION_COST + max(once, min(once * copies, _MAX_COST))


def _count_copies(expression: str) -> int:
    """Return how often a part can occur in the compiled expression: 200 times in `(a{2}b){100}`."""
    of_groups = of_others = 1
    for group_end, count in _REPETITION.findall(expression):
        if group_end:
            of_groups = min(of_groups * max(1, int(count)), _MAX_REPETITIONS)
        else:
            of_others = max(of_others, int(count))
    return min(of_groups * of_others, _MAX_REPETITIONS)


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
