"""Endpoint that groups log records by pattern, and compares the patterns of releases or of traces."""

import fnmatch
import glob
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from anyio import to_thread
from pydantic import Field

from spanhouse_query.filters.formatting import format_value
from spanhouse_query.filters.log_patterns import WILDCARD, is_specific
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.logs.pattern_comparisons import (
    ComparedRelease,
    ComparedTraces,
    read_release_shapes,
    read_trace_shapes,
)
from spanhouse_query.logs.records import Severity, severity_name
from spanhouse_query.logs.selection import SelectionParameters, explain_selection, log_meta, select_logs
from spanhouse_query.logs.shapes import MAX_SHAPES, Shape, read_shapes
from spanhouse_query.store_access.compute_budget import check_deadline, within_deadline
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.traces.analysis.selection import ShareDifference, compare_shares

_MAX_EXCLUSIONS = 50


class PatternsParameters(SelectionParameters):
    release: str | None = Field(
        None, description="A service.version of `service`: count its records, and find the patterns that are new in it."
    )
    compare: str | None = Field(
        None,
        description="Filter on spans, such as status = error: compare the patterns of traces with such a span with "
        "those of other traces, in a sample.",
    )
    limit: int = Field(100, ge=1, le=1000, description="Maximum number of patterns.")


class LogPattern(Answer):
    """Records of a service whose first lines differ only in variable words."""

    service: str
    pattern: str = Field(description="The words of the line, with * for variable ones.")
    q: str = Field(description="Filter for these records within the selection.")
    records: int
    severity: Severity = Field(description="The highest one.")
    example: str = Field(description="The first 512 bytes of a body.")
    first_seen: str = Field(description="First record in the time range, nanoseconds since 1970.")
    last_seen: str
    other_versions: int | None = Field(default=None, description="With `release`: records of the other versions.")
    is_new: bool | None = Field(default=None, description="With `release`: whether they logged only other patterns.")
    difference: ShareDifference | None = Field(default=None, description="With `compare`: traces with the pattern.")


class PatternsAnswer(Answer):
    """Patterns of log records. Their `records` and `other` add up to `records`."""

    patterns: list[LogPattern] = Field(description="New and significant ones first, then the most frequent.")
    other: int = Field(description="Records of patterns beyond the limit, or beyond the 20,000 most frequent shapes.")
    records: int = Field(description="All selected records; with `release` or `compare`, of that version or sample.")
    release: ComparedRelease | None
    comparison: ComparedTraces | None
    meta: Meta


async def log_patterns(context: RequestContext, parameters: PatternsParameters) -> PatternsAnswer:
    return await within_deadline(_find_patterns(context, parameters))


async def _find_patterns(context: RequestContext, parameters: PatternsParameters) -> PatternsAnswer:
    reader, release, comparison = context.reader, None, None
    if parameters.release is not None and parameters.compare is not None:
        raise invalid_parameter("compare", "compare cannot be combined with release: give one of them")
    if parameters.release is not None:
        shapes, release = await read_release_shapes(reader, parameters, parameters.release)
    elif parameters.compare is not None:
        shapes, comparison = await read_trace_shapes(reader, parameters, parameters.compare)
    else:
        where = await select_logs(reader, parameters.range, parameters)
        shapes = await read_shapes(reader, where.sql, where.parameters)
    patterns = await to_thread.run_sync(_list_patterns, shapes, release, comparison, parameters.limit)
    records = shapes[0]["total"] if shapes else 0
    await explain_selection(reader, parameters, is_empty=not records)
    other = records - sum(pattern.records for pattern in patterns)
    return PatternsAnswer(
        patterns=patterns,
        other=other,
        records=records,
        release=release,
        comparison=comparison,
        meta=await log_meta(context, parameters.range, truncated=other > 0 or len(shapes) == MAX_SHAPES),
    )


def _list_patterns(
    shapes: Sequence[Shape], release: ComparedRelease | None, comparison: ComparedTraces | None, limit: int
) -> list[LogPattern]:
    groups: defaultdict[tuple[str, str], list[Shape]] = defaultdict(list)
    for shape in shapes:
        groups[shape["service"], shape["pattern"]].append(shape)
    patterns = []
    for members in groups.values():
        with_records = [shape for shape in members if shape["records"]]
        if not with_records:
            continue
        pattern = _describe(with_records)
        patterns.append(pattern)
        if release:
            pattern.other_versions = sum(shape["other_versions"] for shape in members)
            pattern.is_new = release.other_versions > 0 and not pattern.other_versions
        if comparison:
            selected = len({trace for shape in members for trace in shape["selected"]})
            rest = len({trace for shape in members for trace in shape["rest"]})
            sizes = comparison.selected_looked_at, comparison.rest_looked_at
            pattern.difference = compare_shares((selected, rest), sizes, len(groups))
    top_patterns = sorted(patterns, key=_rank)[:limit]
    by_service: defaultdict[str, dict[str, str]] = defaultdict(dict)
    for shape in shapes:
        by_service[shape["service"]][" ".join(shape["words"])] = shape["pattern"]
    for pattern in top_patterns:
        check_deadline()
        pattern.q = _write_filter(pattern, by_service[pattern.service])
    return top_patterns


def _describe(shapes: Sequence[Shape]) -> LogPattern:
    return LogPattern(
        service=shapes[0]["service"],
        pattern=shapes[0]["pattern"],
        q="",
        records=sum(shape["records"] for shape in shapes),
        severity=severity_name(max(shape["severity"] for shape in shapes)),
        example=max(shapes, key=lambda shape: (shape["severity"], shape["last"]))["example"],
        first_seen=str(min(shape["first"] for shape in shapes)),
        last_seen=str(max(shape["last"] for shape in shapes)),
    )


def _rank(pattern: LogPattern) -> tuple[bool, float, int, str, str]:
    """Among significant patterns, those that the selected traces have come before those that they lack."""
    difference = pattern.difference
    lead = difference.selected_share - difference.rest_share if difference else 0
    is_notable = pattern.is_new or (difference and difference.significant)
    lead_rank = -lead if lead >= 0 else 1 + lead
    return not is_notable, lead_rank, -pattern.records, pattern.service, pattern.pattern


def _write_filter(pattern: LogPattern, patterns_by_shape: Mapping[str, str]) -> str:
    """Return the filter for a pattern, without the shapes of other patterns that its wildcards match too."""
    matched = _find_matches(pattern.pattern, patterns_by_shape)
    members = [shape for shape in matched if patterns_by_shape[shape] == pattern.pattern]
    others = sorted(set(matched).difference(members))
    exclusions: list[str] = []
    while others and len(exclusions) < _MAX_EXCLUSIONS:
        shape = others.pop()
        candidates = (text for text in (patterns_by_shape[shape], shape) if not _find_matches(text, members))
        if (exclusion := next(candidates, None)) is not None:
            exclusions.append(exclusion)
            others = sorted(set(others).difference(_find_matches(exclusion, others)))
    conditions = [("service =", pattern.service), ("pattern =", pattern.pattern)]
    conditions += [("pattern !=", exclusion) for exclusion in sorted(exclusions)]
    return " and ".join(f"{start} {format_value(value, 'string')}" for start, value in conditions)


def _find_matches(pattern: str, shapes: Collection[str]) -> list[str]:
    """Return the shapes that the filter `pattern = …` finds."""
    words = pattern.split(" ")
    if WILDCARD not in words or not is_specific(words):
        return [pattern] if pattern in shapes else []
    return fnmatch.filter(shapes, " ".join("?*" if word == WILDCARD else glob.escape(word) for word in words))
