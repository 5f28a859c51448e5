"""Finds syntax errors in the PromQL queries and filters of a dashboard.

Only the web UI knows the values of variables, so a query is only reported if no value can make it valid:

    rate(jobs{queue="$queue"}[$__range])    is parsed as    rate(jobs{queue="_queue"}[1m])
    status = "$status"                      is accepted, because its error is about `_status`
    rate(jobs[$window])                     is not parsed, because the variable is outside of a string
"""

import re
from collections.abc import Callable, Collection, Iterator
from functools import partial

from spanhouse_query.dashboards import model
from spanhouse_query.filters import LOG, SERIES, FilterError, parse, parse_search, parse_traces
from spanhouse_query.metrics import promql

type Parser = Callable[[str], object]

_REFERENCE = re.compile(r"\$(?:(\w+)|\{(\w+)(?::\w+)?\})", re.ASCII)
# An open quote takes the rest of the text. Otherwise each later quote would search for its end again.
_STRING_OR_COMMENT = re.compile(r""""(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|`[^`]*`?|# [^\n]*""", re.DOTALL)
_BUILT_IN_VALUES = {
    **dict.fromkeys(("__interval", "__rate_interval", "__range"), "1m"),
    **dict.fromkeys(("__interval_ms", "__range_s", "__range_ms"), "60"),
}


def find_syntax_errors(dashboard: model.Dashboard) -> list[str]:
    """Return a message for each invalid query, with the number and title of its panel."""
    variables = {variable.name for variable in dashboard.variables}
    errors = []
    for number, panel in enumerate(dashboard.panels, 1):
        title = f' "{panel.title}"' if panel.title else ""
        for field, text, parser in _list_queries(panel):
            if error := _find_error(text, parser, variables):
                errors.append(f"panel {number}{title}, {field}: {error}")
    return errors


def _list_queries(panel: model.Panel) -> Iterator[tuple[str, str, Parser]]:
    parse_logs = partial(parse_search, subject=LOG)
    match panel:
        case model.QueryPanel() | model.TablePanel():
            for number, query in enumerate(panel.queries, 1):
                yield f"query {number}", query.expr, promql.parse
        case model.AnalyzePanel():
            yield "q", panel.q, parse_logs if panel.signal == "logs" else parse_traces
            yield "traces", panel.traces, parse_traces
        case model.SpanPanel() | model.ServiceMapPanel():
            yield "q", panel.q, parse_traces
        case model.LogsPanel():
            yield "q", panel.q, parse_logs
        case model.MetricPanel():
            yield "q", panel.q, partial(parse, subject=SERIES)


def _find_error(text: str, parser: Parser, variables: Collection[str]) -> str | None:
    unquoted_references = _REFERENCE.finditer(_STRING_OR_COMMENT.sub(" ", text))
    if not text.strip() or any((match[1] or match[2]) in variables for match in unquoted_references):
        return None
    placeholders = set()

    def replace(reference: re.Match[str]) -> str:
        name = reference[1] or reference[2]
        if name not in variables:
            return _BUILT_IN_VALUES.get(name, reference[0])
        placeholder = re.sub(r"\W", "_", reference[0])  # of the same length, so that positions stay right
        placeholders.add(placeholder)
        return placeholder

    try:
        parser(_REFERENCE.sub(replace, text))
    except (FilterError, promql.BadExpression) as error:
        message = str(error).removeprefix('invalid parameter "query": ')
        return None if any(placeholder in message for placeholder in placeholders) else message
    return None
