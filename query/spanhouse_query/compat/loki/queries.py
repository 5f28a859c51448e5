"""Handlers of Loki's API for queries."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np
from promql_parser import Expr, VectorSelector
from spanhouse_runtime.regex import compile_regex
from spanhouse_runtime.units import MILLISECOND_NS, SECOND_NS

from spanhouse_query.compat.loki.empty_results import explain_empty_result
from spanhouse_query.compat.loki.evaluator import LogqlEvaluator
from spanhouse_query.compat.loki.parameters import LokiAnswer, LokiInstantParameters, LokiRangeParameters
from spanhouse_query.compat.loki.pitfalls import find_pitfalls, log_queries
from spanhouse_query.compat.loki.ranges import read_log_range
from spanhouse_query.compat.loki.streams import read_streams
from spanhouse_query.compat.loki.syntax import LogQuery
from spanhouse_query.compat.loki.translation import parse_logql
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import MAX_POINTS
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.metrics.clickhouse.matchers import match_groups
from spanhouse_query.metrics.promql import LOOKBACK, BadExpression
from spanhouse_query.metrics.promql.errors import ExpressionTooLarge
from spanhouse_query.metrics.promql.formatting import charge_labels, charge_values, format_numbers
from spanhouse_query.metrics.promql.functions import FUNCTIONS
from spanhouse_query.metrics.promql.parser import selector_of
from spanhouse_query.metrics.promql.selectors import SelectorReader
from spanhouse_query.metrics.promql.values import Scalar, String
from spanhouse_query.metrics.promql.worker_thread import EventLoopCaller, run_in_worker
from spanhouse_query.metrics.series import Grouping, Matrix, Selector, Steps, WindowQuery, identity
from spanhouse_query.metrics.series.annotations import Annotations, collect_annotations
from spanhouse_query.store_access.compute_budget import stops_at_deadline, within_deadline
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

_DEFAULT_POINTS = 250
_MAX_SERIES = 500


class _TooManySeries(BadExpression):
    pass


async def loki_query_range(context: RequestContext, parameters: LokiRangeParameters) -> LokiAnswer:
    context.reader.time_range = parameters.range
    with collect_annotations() as annotations:
        query = parse_logql(parameters.query)
        if isinstance(query, LogQuery):
            answer = await _list_records(context, query, parameters)
        else:
            answer = await _evaluate(context, query, _steps(parameters), is_instant=False)
    return _with_warnings(context, answer, annotations)


async def loki_query(context: RequestContext, parameters: LokiInstantParameters) -> LokiAnswer:
    time = min(parameters.time, MAX_STORED_TIME)
    context.reader.time_range = TimeRange(time, time)
    with collect_annotations() as annotations:
        query = parse_logql(parameters.query)
        if isinstance(query, LogQuery):
            raise invalid_parameter("query", "a list of records needs a time range; send the query to query_range")
        answer = await _evaluate(context, query, Steps.at(time // MILLISECOND_NS), is_instant=True)
    return _with_warnings(context, answer, annotations)


async def _list_records(context: RequestContext, query: LogQuery, parameters: LokiRangeParameters) -> LokiAnswer:
    is_descending = parameters.direction == "backward"
    result, is_late = await stops_at_deadline(read_streams)(
        context, query, parameters.range, parameters.limit, is_descending=is_descending, interval=parameters.interval
    )
    warnings = []
    if is_late:
        warnings = ["query_timeout ended the search before the end of the time range"]
    elif not result:
        warnings = await _explain(context, query)
    return LokiAnswer(data={"resultType": "streams", "result": result}, warnings=warnings)


def _steps(parameters: LokiRangeParameters) -> Steps:
    time_range = parameters.range
    step = parameters.step or max(1, (time_range.end - time_range.start) // _DEFAULT_POINTS // SECOND_NS) * SECOND_NS
    if step < MILLISECOND_NS or (time_range.end - time_range.start) // step > MAX_POINTS:
        raise invalid_parameter("step", f"a query can have at most {MAX_POINTS:,} steps, each of at least 1ms")
    return Steps(*(time // MILLISECOND_NS for time in (time_range.start, time_range.end, step)))


class _LogRanges(SelectorReader):
    """Gives an evaluator the range functions of LogQL instead of stored series. Equal ones are read once."""

    def __init__(self, context: RequestContext, call: EventLoopCaller) -> None:
        self._context = context
        self._match_groups = partial(match_groups, context.reader)
        self._call = call
        self.lookback = LOOKBACK
        self._results: dict[tuple[Selector, Steps, Grouping | None], Matrix] = {}

    @property
    def has_empty_range(self) -> bool:
        return any(not matrix.labels for matrix in self._results.values())

    def match_groups(self, texts: Sequence[str], expression: str) -> Mapping[str, Sequence[str] | None]:
        try:
            compile_regex(expression)
        except ValueError as error:
            raise BadExpression(str(error)) from None
        return super().match_groups(texts, expression)

    def evaluate(self, node: VectorSelector, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        key = selector_of(node), query.steps, grouping
        if key not in self._results:
            self._results[key] = self._call(partial(read_log_range, self._context, *key))
        return self._results[key]


async def _evaluate(context: RequestContext, tree: Expr, steps: Steps, *, is_instant: bool) -> LokiAnswer:
    has_empty_range = False

    def evaluate(call: EventLoopCaller) -> tuple[str, Any]:
        nonlocal has_empty_range
        ranges = _LogRanges(context, call)
        value = LogqlEvaluator(ranges, FUNCTIONS, steps).evaluate(tree, steps)
        has_empty_range = ranges.has_empty_range
        if isinstance(value, String):
            raise BadExpression('a string is not a query; search for it as in {app="shop"} |= "text"')
        series = _format(Matrix.from_scalar(value.values) if isinstance(value, Scalar) else value.drop_empty(), steps)
        if not is_instant:
            series.sort(key=lambda entry: identity(entry[0]))
            return "matrix", [{"metric": labels, "values": points} for labels, points in series]
        if isinstance(value, Scalar):
            return "scalar", series[0][1][0]
        return "vector", [{"metric": labels, "value": point} for labels, (point,) in series]

    try:
        result_type, result = await within_deadline(run_in_worker(evaluate))
    except _TooManySeries as error:
        raise ExpressionTooLarge("; ".join([str(error), *await find_pitfalls(context, tree)])) from None
    warnings = []
    if not result:
        warnings = await _explain(context, tree)
    elif has_empty_range:  # as before `or vector(0)`
        warnings = await _warn_of_pitfalls(context, tree)
    return LokiAnswer(data={"resultType": result_type, "result": result}, warnings=warnings)


async def _explain(context: RequestContext, tree: LogQuery | Expr) -> list[str]:
    return await _warn_of_pitfalls(context, tree) or await explain_empty_result(context, log_queries(tree))


async def _warn_of_pitfalls(context: RequestContext, tree: LogQuery | Expr) -> list[str]:
    return [f"LogQL warning: {warning}" for warning in await find_pitfalls(context, tree)]


def _format(matrix: Matrix, steps: Steps) -> list[tuple[dict[str, str], list[tuple[float, str]]]]:
    if len(matrix.labels) > _MAX_SERIES:
        raise _TooManySeries(f"the result has more than {_MAX_SERIES} series; use sum by (…) with fewer labels")
    charge_labels(matrix.labels)
    charge_values(int(np.count_nonzero(matrix.present)))
    seconds, series = steps.instants / 1000, []
    for labels, values, present in zip(matrix.labels, matrix.values, matrix.present, strict=True):
        texts = format_numbers(np.ascontiguousarray(values[present]))
        series.append((dict(labels), list(zip(seconds[present].tolist(), texts, strict=True))))
    return series


def _with_warnings(context: RequestContext, answer: LokiAnswer, annotations: Annotations) -> LokiAnswer:
    answer.warnings += annotations.as_lists().get("warnings", [])
    if damage := context.reader.find_damage():
        answer.warnings.append(damage.message)
    return answer
