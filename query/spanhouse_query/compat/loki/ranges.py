"""Range functions of LogQL, such as `rate`, as matrices for the evaluator of PromQL.

ClickHouse reduces the records that belong to the same windows to one sample. Each step has at most two such buckets.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import orjson
from anyio import to_thread
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.compat.loki import syntax
from spanhouse_query.compat.loki.differences import warn_of_missing_parser
from spanhouse_query.compat.loki.labels import SERVICE, label_sql, stream_labels
from spanhouse_query.compat.loki.metadata import is_from_line
from spanhouse_query.compat.loki.pipeline import ERROR, ERRORS, Pipeline
from spanhouse_query.compat.loki.statement import any_of
from spanhouse_query.compat.loki.streams import merge_labels, records_within
from spanhouse_query.compat.loki.translation import LogRange
from spanhouse_query.filters import LOG
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.promql.errors import ExpressionTooLarge
from spanhouse_query.metrics.series import Grouping, Labels, Matrix, Selector, Steps, drop_name
from spanhouse_query.metrics.series.aggregation import aggregate
from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.labels import KeepLabels
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.range_functions import apply_range_function
from spanhouse_query.metrics.series.relabel import merge_duplicates
from spanhouse_query.metrics.series.samples import Samples
from spanhouse_query.metrics.series.source import Aggregation
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.resources import read_resources

_MAX_SERIES = 100_000
_MAX_BUCKETS = 2_000_000
_ORDER = "(ts, arrived, position)"
_CONVERSION_ERRORS = ("LabelFilterErr", "SampleExtractionErr")
_MISSING_PARSER = "missing parser"
# The worst comes last. Errors of templates are left out, because a template that no label needs is not expanded.
_REPORTED_ERRORS = ("", _MISSING_PARSER, "JSONParserErr", "LogfmtParserErr", *_CONVERSION_ERRORS)


class _Function(NamedTuple):
    """How a range function of LogQL is computed.

    bucket: the aggregate function in SQL.
    window: PromQL's function that joins buckets, or '' if ClickHouse does.
    aggregation: the one over series that can be applied to their records instead.
    """

    bucket: str
    window: str = ""
    aggregation: Aggregation | None = None


_SUM = _Function("sum(sample)", "sum_over_time", "sum")
_FUNCTIONS = {
    **dict.fromkeys(("count_over_time", "absent_over_time", "rate", "sum_over_time"), _SUM),
    **dict.fromkeys(("bytes_over_time", "bytes_rate"), _SUM),
    "avg_over_time": _Function("sum(sample)", "sum_over_time"),
    "min_over_time": _Function("min(sample)", "min_over_time", "min"),
    "max_over_time": _Function("max(sample)", "max_over_time", "max"),
    "first_over_time": _Function(f"argMin(sample, {_ORDER})", "first_over_time"),
    "last_over_time": _Function(f"argMax(sample, {_ORDER})", "last_over_time"),
    "rate_counter": _Function(f"argMax(sample, {_ORDER})", "rate"),
    "stddev_over_time": _Function("stddevPopStable%s"),
    "stdvar_over_time": _Function("varPopStable%s"),
    "quantile_over_time": _Function("quantileExactInclusive%s({quantile:Float64})"),
}


class _Row(NamedTuple):
    """A series with its buckets. resource_id: any of its stream. parsed: see `record_pairs`. texts: of named labels.

    error: an index in _REPORTED_ERRORS.
    """

    resource_id: int
    parsed: list[tuple[str, str]]
    texts: list[str]
    error: int
    times: list[int]
    values: list[str]
    counts: list[int]


@dataclass(frozen=True, slots=True)
class _Outputs:
    """SQL for the parts of `_Row`. names: those of `texts`. stream: equal for resources with equal labels, or ''."""

    names: Sequence[str]
    texts: str
    stream: str
    parsed: str
    sample: str
    error: str


def aggregation_of(call: syntax.RangeCall) -> Aggregation | None:
    """Return the aggregation that joins series of a function as if their records had been one series."""
    return _FUNCTIONS[call.function].aggregation


async def read_log_range(
    context: RequestContext, selector: Selector, steps: Steps, grouping: Grouping | None
) -> Matrix:
    """Evaluate a selector that `translation.py` has put in the place of a range function. Raises BadExpression."""
    log_range = LogRange.of(selector)
    call, function = log_range.call, _FUNCTIONS[log_range.call.function]
    if call.function == "absent_over_time":
        call = replace(call, by=())
    elif grouping and grouping.aggregation == function.aggregation and isinstance(grouping.key, KeepLabels):
        names = (name for name in grouping.key.names if name not in call.without)
        call = replace(call, by=tuple(name for name in names if call.by is None or name in call.by))
    matrix = await _read(context, replace(log_range, call=call), steps.offset(call.offset))
    if call.function == "absent_over_time":
        labels = {matcher.name: matcher.value for matcher in call.logs.selector if matcher.operator == "="}
        is_absent = ~matrix.present.any(axis=0, keepdims=True)
        matrix = Matrix([merge_labels(labels, {}, {})], np.ones((1, steps.count)), np.asarray(is_absent)).drop_empty()
    return await to_thread.run_sync(aggregate, matrix, grouping) if grouping else matrix


async def _read(context: RequestContext, log_range: LogRange, steps: Steps) -> Matrix:
    reader, call = context.reader, log_range.call
    start, end = (max(0, time * MILLISECOND_NS + 1) for time in (steps.start - call.window, steps.last))
    reader.note_expiry("logs", start)
    reader.time_range = TimeRange(min(start, reader.time_range.start), max(end, reader.time_range.end))
    within = await records_within(reader, call.logs, TimeRange(start, end))
    pipeline, outputs = await Pipeline.prepare(reader, call.logs, within, partial(_outputs, log_range))
    where = await pipeline.statement.where(reader, _statement(call, outputs, ""))
    windows = {"start": steps.start, "step": steps.step, "steps": steps.count, "window": call.window}
    sql = _statement(call, outputs, where.sql)
    lines = await reader.json_lines(sql, **{**where.parameters, **windows}, quantile=call.quantile)
    rows = await to_thread.run_sync(lambda: [_Row(*orjson.loads(line)) for line in lines])
    _check(rows, steps)
    resources = await read_resources(context, {row.resource_id for row in rows if outputs.stream}, LOG.resources)

    def evaluate() -> Matrix:
        streams = {resource_id: stream_labels(resource) for resource_id, resource in resources.items()}
        return _matrix(call, [_labels(row, outputs.names, streams) for row in rows], rows, steps)

    return await to_thread.run_sync(evaluate)


def _outputs(log_range: LogRange, pipeline: Pipeline) -> _Outputs:
    call = log_range.call
    sample = pipeline.sample if call.function != "count_over_time" else None
    if call.function.startswith("bytes"):
        sample = f"length({pipeline.line.as_sent()})"
    names, stream, parsed = call.by, "", "[]"
    if names is None:
        unwrapped = (stage.name for stage in call.logs.stages if isinstance(stage, syntax.Unwrap))
        pipeline.apply(syntax.Drop((*call.without, *(name for name in unwrapped if name not in log_range.labels))))
        selected = (matcher.name for matcher in call.logs.selector)
        names = tuple(sorted({SERVICE, *selected, *log_range.labels, *pipeline.assigned}))
        stream, parsed = _other_labels(pipeline, names)
    texts = f"[{', '.join(map(pipeline.value, names))}]::Array(String)"
    errors = [(sql, error) for sql, error in pipeline.errors if error in _REPORTED_ERRORS and ERROR not in names]
    if keys := pipeline.stored.unparsed_keys():
        errors.append((any_of(*(is_from_line(pipeline.statement.bind(key)) for key in keys)), _MISSING_PARSER))
    ranks = "".join(f", if({sql}, {_REPORTED_ERRORS.index(error)}, 0)" for sql, error in errors)
    expressions = (texts, stream, parsed, f"toFloat64({sample or 1})", f"greatest(0{ranks})")
    return _Outputs(names, *map(pipeline.statement.resolve, expressions))


def _other_labels(pipeline: Pipeline, names: Sequence[str]) -> tuple[str, str]:
    """Return the SQL for `stream` and `parsed` of _Outputs."""
    is_other = f"pair.1 NOT IN {pipeline.statement.bind(list(names), 'Array(String)')}"
    pairs = f"arrayMap((key, text) -> ({label_sql('key')}, text), mapKeys(attributes), mapValues(attributes))"
    digest = f"toString(cityHash64(arraySort(arrayFilter(pair -> {is_other} AND pair.2 != '', {pairs}))))"
    stream = pipeline.stored.of_resource(digest) if pipeline.has_stored_labels else ""
    return stream, f"arraySort(arrayFilter(pair -> {is_other}, {pipeline.record_pairs()}))"


def _statement(call: syntax.RangeCall, outputs: _Outputs, condition: str) -> str:
    function, series = _FUNCTIONS[call.function], "stream, parsed, texts"
    value = function.bucket if function.window else f"{function.bucket % 'State'}(sample)"
    buckets = f"""
WITH
    {outputs.sample} AS sample,
    intDiv(toUnixTimestamp64Nano(ts) + {MILLISECOND_NS - 1}, {MILLISECOND_NS}) AS millisecond,
    millisecond - {{start:Int64}} AS elapsed,
    greatest(intDiv(elapsed + {{step:Int64}} - 1, {{step:Int64}}), 0) AS first_step,
    least(intDiv(elapsed + {{window:Int64}} - 1, {{step:Int64}}), {{steps:Int64}} - 1) AS last_step
SELECT
    {outputs.stream or "''"} AS stream, {outputs.parsed} AS parsed, {outputs.texts} AS texts, first_step, last_step,
    {"any(resource_id)" if outputs.stream else "0"} AS resource, max({outputs.error}) AS error,
    max(millisecond) AS time, {value} AS value, count(sample) AS records
FROM logs
WHERE {condition} AND first_step <= last_step
GROUP BY {series}, first_step, last_step{", millisecond" * (call.function == "rate_counter")}"""
    if not function.window:
        buckets = f"""
SELECT
    {series}, any(b.resource) AS resource, max(b.error) AS error, {{start:Int64}} + step * {{step:Int64}} AS time,
    {function.bucket % "Merge"}(b.value) AS value, sum(b.records) AS records
FROM ({buckets}) AS b ARRAY JOIN range(first_step, last_step + 1) AS step
GROUP BY {series}, step"""
    return f"""
SELECT
    any(resource), parsed, texts, max(error),
    groupArray(time), groupArray(toString(ifNull(value, 0))), groupArray(records)
FROM ({buckets} LIMIT {_MAX_BUCKETS + 1})
GROUP BY {series}
LIMIT {_MAX_SERIES + 1}"""


def _check(rows: Sequence[_Row], steps: Steps) -> None:
    if len(rows) > _MAX_SERIES or sum(len(row.times) for row in rows) > _MAX_BUCKETS:
        raise ExpressionTooLarge(
            f"a range function has more than {_MAX_SERIES:,} series or {_MAX_BUCKETS:,} values; "
            "name fewer labels with by (…) or keep, or use a longer step"
        )
    Budget().check_cells(len(rows), steps.count)
    for error in sorted({_REPORTED_ERRORS[row.error] for row in rows if row.error}):
        if error == _MISSING_PARSER:
            warn_of_missing_parser()
            continue
        message = f'{error}: in some records, {ERRORS[error]}; add | {ERROR}="" to leave them out'
        if error in _CONVERSION_ERRORS:
            raise BadExpression(message)
        add_warning(message, language="LogQL")


def _labels(row: _Row, names: Sequence[str], streams: Mapping[int, Labels]) -> Labels:
    return merge_labels(streams.get(row.resource_id, {}), dict(row.parsed), dict(zip(names, row.texts, strict=True)))


def _matrix(call: syntax.RangeCall, labels: Sequence[Labels], rows: Sequence[_Row], steps: Steps) -> Matrix:
    function = _FUNCTIONS[call.function]
    numbers = np.repeat(np.arange(len(rows)), [len(row.times) for row in rows])
    times = np.array([time for row in rows for time in row.times], np.int64)
    counts = np.array([count for row in rows for count in row.counts], np.float64)
    name, window = (function.window, call.window) if function.window else ("last_over_time", 1)

    def reduce(values: Any, name: str = name) -> Any:
        has_sample = counts > 0
        samples = Samples.from_unsorted(len(rows), numbers[has_sample], times[has_sample], values[has_sample])
        return apply_range_function(name, samples, steps, window)

    values, present = reduce(np.array([float(value) for row in rows for value in row.values]))
    if call.function == "avg_over_time":
        values = values / np.maximum(reduce(counts)[0], 1)
    elif call.function in ("rate", "bytes_rate"):
        values = values / (call.window / 1000)
    elif call.function == "rate_counter":  # a single sample has the rate 0
        values = np.where(present, values, 0)
        present = reduce(counts, "count_over_time")[1]
    matrix = Matrix(labels, values, present).drop_empty()
    # A label can come from the stream in one series, and from the line in another.
    if function.aggregation and call.by is None:
        return aggregate(matrix, Grouping(function.aggregation, drop_name))
    return merge_duplicates(matrix)
