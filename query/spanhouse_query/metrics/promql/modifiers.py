"""The modifiers `anchored` and `smoothed` of selectors, which the library promql-parser does not know.

Before an expression is parsed, `x[5m] anchored` becomes `x{__modifier__!="anchored"}[5m]`. Every series satisfies
this matcher, and the syntax tree keeps it.
"""

import re

import numpy as np
import promql_parser as nodes

from spanhouse_query.metrics.promql.errors import Unsupported
from spanhouse_query.metrics.series import RawSeries

MODIFIER_LABEL = "__modifier__"
_FUNCTIONS = {"anchored": ("changes", "delta", "increase", "rate", "resets"), "smoothed": ("delta", "increase", "rate")}
# No part can backtrack, because an expression may have a million characters.
_SELECTOR = re.compile(
    r"""
    (?: (?<![\w:]) [a-zA-Z_:][\w:]*+ (?P<name_end>) (?:\s*+ \{ (?P<matchers>[^{}]*+) \})?+
      | \{ (?P<only_matchers>[^{}]*+) \} )
    (?:\s*+ \[ [^\[\]:]*+ \])?+
    (?:\s*+ (?: offset\b | @ ) [\s+-]*+ [\w.]++ (?:\s*+ \( \s*+ \))?+ ){0,2}+
    (?:\s*+ \b (?P<modifier>anchored|smoothed) \b)?+
    """,
    re.VERBOSE | re.IGNORECASE,
)
_PRINTED_STRING = r'"(?:[^"\\]|\\.)*+"'
# Other strings are matched too, so that the search skips them.
_PRINTED_MATCHERS = re.compile(
    rf'{_PRINTED_STRING}|\{{(?P<matchers>(?:{_PRINTED_STRING}|[^"}}])*+)\}}(?P<range>\[\w+\])?'
)
_PRINTED_MARKER = re.compile(rf'\b{MODIFIER_LABEL}!="(?P<modifier>\w+)",?')


def mark_modifiers(text: str, syntax: str) -> str:
    """Replace modifiers by matchers. syntax: the text with its strings and comments blanked out."""
    parts, position = [], 0
    for selector in (selector for selector in _SELECTOR.finditer(syntax) if selector["modifier"]):
        marker = f'{MODIFIER_LABEL}!="{selector["modifier"].lower()}"'
        group = "matchers" if selector["only_matchers"] is None else "only_matchers"
        if selector[group] is None:
            place, marker = selector.end("name_end"), f"{{{marker}}}"
        else:
            matchers = selector[group].strip()
            place, marker = selector.end(group), f",{marker}" if matchers and matchers[-1] != "," else marker
        parts += [text[position:place], marker, text[place : selector.start("modifier")]]
        position = selector.end("modifier")
    return "".join([*parts, text[position:]])


def modifier_of(node: nodes.VectorSelector) -> str | None:
    last_matchers = (node.matchers.or_matchers or [node.matchers.matchers])[-1]
    values = (matcher.value for matcher in last_matchers if matcher.name == MODIFIER_LABEL)
    return next((value for value in values if value in _FUNCTIONS), None)


def check_function(modifier: str, function: str) -> None:
    """Raise Unsupported if a range function cannot take a selector with a modifier."""
    if function not in _FUNCTIONS[modifier]:
        allowed = ", ".join(_FUNCTIONS[modifier])
        raise Unsupported(f"{modifier} modifier can only be used with: {allowed} - not with {function}")


def add_ends(series: RawSeries, start: int, end: int, modifier: str) -> RawSeries:
    """Return the samples within a range, and one at each end, for a range selector without a function."""
    if series.histograms is not None:
        raise Unsupported(f"{modifier} modifier is not supported with histograms")
    if modifier == "smoothed":
        first, last = np.interp([start, end], series.ts, series.values)
    else:
        first, last = series.values[np.maximum(np.searchsorted(series.ts, [start, end], "right") - 1, 0)]
    is_inside = (series.ts > start) & (series.ts < end)
    return RawSeries(
        series.labels, np.r_[start, series.ts[is_inside], end], np.r_[first, series.values[is_inside], last]
    )


def format_expression(tree: nodes.Expr) -> str:
    """Return the text of an expression, with its modifiers as users write them."""

    def restore(match: re.Match[str]) -> str:
        if not (marker := _PRINTED_MARKER.search(match["matchers"] or "")):
            return match[0]
        matchers = match["matchers"].replace(marker[0], "").rstrip(", ")
        return f"{matchers and f'{{{matchers}}}'}{match['range'] or ''} {marker['modifier']}"

    return _PRINTED_MATCHERS.sub(restore, tree.prettify())
