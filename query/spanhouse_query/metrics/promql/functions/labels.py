"""The PromQL functions `label_replace` and `label_join`, which set labels of series."""

import re
from collections.abc import Mapping, Sequence

from spanhouse_query.metrics.promql.errors import BadExpression
from spanhouse_query.metrics.promql.evaluator import FunctionCall
from spanhouse_query.metrics.promql.regex import check_parentheses, group_names
from spanhouse_query.metrics.promql.values import Value
from spanhouse_query.metrics.series import Labels
from spanhouse_query.metrics.series.relabel import relabel

_REFERENCE = re.compile(r"\$(?:(\$)|(\w+)|\{(\w+)\})", re.ASCII)


def label_replace(call: FunctionCall) -> Value:
    """Set a label of each series from the groups of a regular expression.

    The expression has to match the whole value of another label.
    """
    target, replacement, source, expression = (call.string(place) for place in range(1, 5))
    if not target:
        raise BadExpression("invalid destination label name in label_replace(): ")
    check_parentheses(expression)
    matrix = call.vector()
    values = sorted({labels.get(source, "") for labels in matrix.labels})
    groups_by_value = call.evaluator.selectors.match_groups(values, expression)
    names = group_names(expression)

    def replace(labels: Labels) -> Labels:
        groups = groups_by_value[labels.get(source, "")]
        return labels if groups is None else _set_label(labels, target, _expand(replacement, groups, names))

    return relabel(matrix, replace)


def label_join(call: FunctionCall) -> Value:
    """Set a label of each series to the values of other labels, joined by a separator."""
    target, separator = call.string(1), call.string(2)
    sources = [call.string(place) for place in range(3, len(call.arguments))]
    if not target:
        raise BadExpression("invalid destination label name in label_join(): ")
    return relabel(
        call.vector(),
        lambda labels: _set_label(labels, target, separator.join(labels.get(source, "") for source in sources)),
    )


def _set_label(labels: Labels, name: str, value: str) -> Labels:
    others = {other: text for other, text in labels.items() if other != name}
    return {**others, name: value} if value else others


def _expand(replacement: str, groups: Sequence[str], names: Mapping[str, int]) -> str:
    """Replace `$1`, `${1}` and `${name}` in a string by the groups of a regular expression.

    Groups that do not exist are empty. `$$` stands for a dollar sign.
    """

    def group(reference: re.Match[str]) -> str:
        if reference[1]:
            return "$"
        name = reference[2] or reference[3]
        number = int(name) if name.isdecimal() else names.get(name, len(groups))
        return groups[number] if number < len(groups) else ""

    return _REFERENCE.sub(group, replacement)
