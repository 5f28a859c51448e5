"""The shapes of log records on two sides: a release and the other versions, or selected traces and the rest."""

import math
from collections.abc import Sequence
from typing import Any

from pydantic import Field
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS

from spanhouse_query.filters import parse_traces
from spanhouse_query.filters.log_filter import filter_errors_of
from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.filters.values import Bindings, is_among_numbers
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.problems import invalid_parameter, not_found
from spanhouse_query.logs.selection import SelectionParameters, select_logs
from spanhouse_query.logs.shapes import Shape, read_shapes
from spanhouse_query.services.releases import read_releases
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.analysis.selection import sizes_sql

SAMPLE_SIZE = 2000
_BEFORE_RELEASE = 3 * HOUR_NS
# A version logs before its first spans arrive.
_START_UP = MINUTE_NS
# Spans of each side from whose traces the samples are chosen.
_CANDIDATES = 500_000

_VERSION_SQL = """
SELECT groupUniqArray(id) AS ids, toUnixTimestamp64Milli(min(first_seen)) * 1000000 AS start FROM log_resources
WHERE tenant = {tenant:String} AND service = {service:String} AND attributes['service.version'] = {version:String}
"""


class ComparedRelease(Answer):
    """The records that a release is compared with."""

    since: str = Field(description="Their earliest time, in nanoseconds: three hours before the release or the range.")
    other_versions: int = Field(description="Their number. Without any, no pattern counts as new.")


class ComparedTraces(Answer):
    """The sizes of both samples. They have the same mix of root operations, as far as there are such traces."""

    selected_looked_at: int = Field(description="Traces with a matching span: all, or about 2,000.")
    rest_looked_at: int


async def read_release_shapes(
    reader: Reader, selection: SelectionParameters, version: str
) -> tuple[list[Shape], ComparedRelease]:
    """Return the shapes with the `records` of a version in the time range, and those of `other_versions`."""
    if selection.service is None:
        raise invalid_parameter("release", "release needs the parameter service, which is missing")
    bind, time_range = Bindings("release"), selection.range
    start, is_release = await _find_release(reader, selection.service, version, bind)
    since = max(0, min(start, time_range.start) - _BEFORE_RELEASE)
    where = await select_logs(reader, TimeRange(since, time_range.end), selection)
    shapes = await read_shapes(
        reader,
        where.sql,
        where.parameters | bind.parameters,
        counted=f"{is_release} AND toUnixTimestamp64Nano(ts) >= {time_range.start}",
        other_versions=f"countIf(NOT ({is_release}))",
        all_other_versions="sum(other_versions) OVER ()",
    )
    return shapes, ComparedRelease(since=str(since), other_versions=shapes[0]["all_other_versions"] if shapes else 0)


async def _find_release(reader: Reader, service: str, version: str, bind: Bindings) -> tuple[int, str]:
    """Return when a version began, and the SQL condition for its records.

    Logs from files often lack the version. Then the releases of the service's spans tell which one ran.
    """
    (row,) = await reader.rows(_VERSION_SQL, service=service, version=version)
    if row["ids"]:
        return row["start"], is_among_numbers("resource_id", row["ids"], bind)
    runs = await read_releases(reader, 0, [service], by_arrival=True)
    version_runs = [run for run in runs if run.version == version]
    if not version_runs:
        raise not_found(f"{service!r} has neither logs nor a release with the version {version!r}")
    time = "toUnixTimestamp64Nano(ts)"
    periods = (f"{time} BETWEEN {run.start - _START_UP} AND {run.end + _START_UP}" for run in version_runs)
    return version_runs[-1].start, f"({' OR '.join(periods)})"


def candidates_sql(all_spans: SpanFilter, selected: SpanFilter) -> str:
    """Build the query for the hashes of random selected and other traces, by the root operations of the former."""
    of_selected = f"{selected.sql} AND cityHash64(trace_id) % {{of_selected:UInt64}} = 0"
    return f"""
SELECT arraySlice(selected_ids, 1, size) AS selected, arraySlice(rest_ids, 1, size) AS rest
FROM
(
    SELECT
        countIf(chosen) AS selected_traces, groupArraySortedIf({SAMPLE_SIZE})(trace, chosen) AS selected_ids,
        groupArraySortedIf({SAMPLE_SIZE})(trace, NOT chosen) AS rest_ids,
        ceil({SAMPLE_SIZE} * selected_traces / sum(selected_traces) OVER ())::UInt32 AS size
    FROM
    (
        SELECT
            cityHash64(trace_id) AS trace, max({selected.sql}) AS chosen,
            argMin(cityHash64(service, name), (notEmpty(parent_span_id), ts)) AS root
        FROM spans_v2
        WHERE {all_spans.sql} AND (cityHash64(trace_id) % {{of_all:UInt64}} = 0
            OR trace_id IN (SELECT trace_id FROM spans_v2 PREWHERE {of_selected}))
        GROUP BY trace HAVING NOT chosen OR trace % {{of_selected:UInt64}} = 0
    )
    GROUP BY root HAVING selected_traces > 0
)
ORDER BY selected_traces DESC, selected LIMIT {SAMPLE_SIZE}
"""


async def read_trace_shapes(
    reader: Reader, selection: SelectionParameters, compare: str
) -> tuple[list[Shape], ComparedTraces]:
    """Return the shapes in two samples of traces, with the hashes of the traces in `selected` and `rest`."""
    where = await select_logs(reader, selection.range, selection)
    all_spans = await build_span_filter(reader, selection.range)
    with filter_errors_of("compare"):
        selected = await build_span_filter(reader, selection.range, parse_traces(compare), q=compare)
    (sizes,) = await reader.rows(sizes_sql(all_spans, selected), selected.parameters)
    steps = {"of_all": sizes["spans"] // _CANDIDATES + 1, "of_selected": sizes["selected"] // _CANDIDATES + 1}
    sides = _balance(await reader.rows(candidates_sql(all_spans, selected), selected.parameters | steps))
    bind = Bindings("sample")
    is_selected, is_rest = (is_among_numbers("cityHash64(trace_id)", side, bind) for side in sides)
    shapes = await read_shapes(
        reader,
        f"{where.sql} AND ({is_selected} OR {is_rest})",
        where.parameters | bind.parameters,
        selected=f"groupUniqArrayIf(cityHash64(trace_id), {is_selected})",
        rest=f"groupUniqArrayIf(cityHash64(trace_id), {is_rest})",
    )
    return shapes, ComparedTraces(selected_looked_at=len(sides[0]), rest_looked_at=len(sides[1]))


def _balance(operations: Sequence[dict[str, Any]]) -> tuple[list[int], list[int]]:
    """Return the selected traces, and the same number of others for each of them.

    Otherwise all patterns of an operation that is often selected would stand out. The number is one that nine in ten
    selected traces can get.
    """
    ratios: list[float] = []
    for operation in operations:
        if operation["rest"]:
            ratios += (len(operation["rest"]) / len(operation["selected"]) for _ in operation["selected"])
    ratio = sorted(ratios)[len(ratios) // 10] if ratios else 0
    selected, rest = [], []
    for operation in operations:
        selected += operation["selected"]
        rest += operation["rest"][: math.ceil(ratio * len(operation["selected"]))]
    return selected, rest
