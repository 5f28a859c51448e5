"""The PromQL functions `label_replace` and `label_join`, which set labels of series."""

import re
from collections.abc import Mapping, Sequence

from spanhouse_query.metrics.promql.errors import BadExpression
from spanhouse_query.metrics.promql.evaluator import FunctionCall
from spanhouse_query.metrics.promql.regex import check_parentheses, group_names
from spanhouse_query.metrics.promql.values import Value
from spanhouse_query.metrics.series import Labels
from spanhouse_query.metrics.series.relabel import relabel
from spanhouse_query.store_access.compute_budget import OPERATIONS_PER_LABEL, ComputationTooLarge, charge, charge_text

_REFERENCE = re.compile(r"\$(?:(\$)|(\w+)|\{(\w+)\})", re.ASCII)
_BYTES_PER_GROUP = 50
_MAX_GROUP_DIGITS = 9  # as in Go, a longer number is a name
_MAX_LABEL_LENGTH = 131_072


def label_replace(call: FunctionCall) -> Value:
    """Set a label of each series from the groups of a regular expression.

    The expression has to match the whole value of another label.
    """
    target, replacement, source, expression = (call.string(place) for place in range(1, 5))
    if not target:
        raise BadExpression("invalid destination label name in label_replace(): ")
    depth = check_parentheses(expression)
    matrix = call.vector()
    values = sorted({labels.get(source, "") for labels in matrix.labels})
    # Nested groups repeat their text.
    size = sum(map(len, values)) * (depth + 1) + len(values) * expression.count("(") * _BYTES_PER_GROUP
    charge_text(size, "the groups of the regular expressions")
    groups_by_value = call.evaluator.selectors.match_groups(values, expression)
    parts = _parse_replacement(replacement, group_names(expression))
    _charge_parts(len(values), len(parts))
    results = {value: _expand(parts, groups) for value, groups in groups_by_value.items() if groups is not None}

    def replace(labels: Labels) -> Labels:
        result = results.get(labels.get(source, ""))
        return labels if result is None else _set_label(labels, target, result)

    return relabel(matrix, replace)


def label_join(call: FunctionCall) -> Value:
    """Set a label of each series to the values of other labels, joined by a separator."""
    target, separator = call.string(1), call.string(2)
    sources = [call.string(place) for place in range(3, len(call.arguments))]
    if not target:
        raise BadExpression("invalid destination label name in label_join(): ")
    matrix = call.vector()
    _charge_parts(len(matrix.labels), len(sources))

    def join(labels: Labels) -> Labels:
        return _set_label(labels, target, _join(separator, [labels.get(source, "") for source in sources]))

    return relabel(matrix, join)


def _charge_parts(labels: int, parts: int) -> None:
    charge(labels * parts, OPERATIONS_PER_LABEL, f"{labels * parts:,} parts of labels")


def _join(separator: str, texts: Sequence[str]) -> str:
    """Return the value of a new label. Raises ComputationTooLarge, because each function can multiply its length."""
    length = sum(map(len, texts)) + len(separator) * (len(texts) - 1)
    if length > _MAX_LABEL_LENGTH:
        raise ComputationTooLarge(
            f"the query would compute a label of {length:,} characters, which exceeds the limit of "
            f"{_MAX_LABEL_LENGTH:,} for the size of a label"
        )
    value = separator.join(texts)
    charge_text(value.__sizeof__(), "the computed labels")
    return value


def _set_label(labels: Labels, name: str, value: str) -> Labels:
    others = {other: text for other, text in labels.items() if other != name}
    return {**others, name: value} if value else others


def _parse_replacement(replacement: str, names: Mapping[str, int]) -> list[str | int]:
    """Split a replacement into texts and the numbers of the groups that `$1`, `${1}` and `${name}` refer to.

    `$$` stands for a dollar sign, and a name that no group has for nothing.
    """
    parts: list[str | int] = []
    end = 0
    for reference in _REFERENCE.finditer(replacement):
        name = reference[2] or reference[3] or ""
        is_number = name.isdecimal() and len(name) <= _MAX_GROUP_DIGITS
        parts += [
            replacement[end : reference.start()],
            reference[1] or (int(name) if is_number else names.get(name, "")),
        ]
        end = reference.end()
    return [part for part in (*parts, replacement[end:]) if part != ""]


def _expand(parts: Sequence[str | int], groups: Sequence[str]) -> str:
    """Join the parts of a replacement. Groups that do not exist are empty."""
    return _join("", [part if isinstance(part, str) else groups[part] if part < len(groups) else "" for part in parts])
