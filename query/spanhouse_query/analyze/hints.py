"""Hints about names of groups and measures for which no selected span or log record has a value."""

from collections.abc import Iterator
from contextlib import suppress

from spanhouse_storage import QueryTimeout

from spanhouse_query.analyze.names import Name
from spanhouse_query.analyze.periods import Analysis, Result
from spanhouse_query.analyze.statements import ALL
from spanhouse_query.filters import LOG, SPAN, Subject
from spanhouse_query.filters.ast import Attribute
from spanhouse_query.filters.similar_names import find_similar_names
from spanhouse_query.store_access.reader import FilterHint, Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.attribute_names import sample_attributes


async def explain_names(analysis: Analysis, result: Result) -> None:
    """Add a hint for each name without a value, unless other rows have the attribute, so that it is no mistake."""
    noun = "log record" if analysis.subject is LOG else "span"
    numeric_names = {measure.argument for measure in analysis.measures if measure.function != "distinct"}
    keys: dict[str, list[str]] = {}  # by table
    for parameter, name in _names_without_values(analysis, result):
        if not isinstance(name.target, Attribute):
            continue
        subject = SPAN if name.owner else analysis.subject
        if subject.table not in keys:
            keys[subject.table] = await _sample_keys(analysis.reader, subject, result.period.time_range)
        if name.target.key in keys[subject.table]:
            if name in numeric_names:
                message = f"no selected {noun} has a number in {name.text}"
                analysis.reader.add_hint(
                    FilterHint(type="reading", parameter=parameter, message=message, suggestions=[])
                )
            continue
        similar = find_similar_names(name.target.key, list(dict.fromkeys([*subject.fields, *keys[subject.table]])))
        prefix = f"{name.owner}." if name.owner else ""
        # For a person, only the sample is evidence: the selected rows may have too few values, instead of none.
        rows = "recent" if parameter == "person" else "selected"
        message = f"no {rows} {noun} has a value for {name.text}"
        message += f"; similar names: {', '.join(prefix + key for key in similar)}" if similar else ""
        hint = FilterHint(type="unknown_attribute", parameter=parameter, message=message, suggestions=[])
        analysis.reader.add_hint(hint)


def _names_without_values(analysis: Analysis, result: Result) -> Iterator[tuple[str, Name]]:
    """Yield the names, each after its request parameter."""
    if not (total := result.cells.get((ALL, ALL))):
        if analysis.person:
            yield "person", analysis.person
        return
    if result.groups <= analysis.parameters.limit:
        for index, name in enumerate(analysis.groups):
            if not any(result.cells[place, ALL]["keys"][index] for place in range(result.groups)):
                yield "group_by", name
    for measure, value in zip(analysis.measures, total["measures"], strict=True):
        if measure.argument and (value is None or (measure.function == "distinct" and not value)):
            yield "measure", measure.argument


async def _sample_keys(reader: Reader, subject: Subject, time_range: TimeRange) -> list[str]:
    with suppress(QueryTimeout):
        attributes = await sample_attributes(reader, subject, time_range)
        return [attribute.key for attribute in attributes if attribute.scope in subject.scopes[:2]]
    return []
