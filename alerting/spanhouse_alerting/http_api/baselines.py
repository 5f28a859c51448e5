"""The endpoint for charts of baselines, which show values in their expected ranges."""

import math

import numpy as np
from pydantic import Field
from spanhouse_query.interface.endpoints import Limit, RangeParameters, list_meta
from spanhouse_query.interface.metric_sources import named_parts, read_catalogue
from spanhouse_query.interface.promql import selectors_in
from spanhouse_query.interface.series import METRIC_NAME, Matcher, Steps, collect_annotations
from spanhouse_query.interface.tenant_data import RequestContext, TenantQueries
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.analysis.base import STEP, parse_expression
from spanhouse_alerting.analysis.baseline import Baseline
from spanhouse_alerting.analysis.series_analysis import split_series
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS, describe_error, evaluate_expression
from spanhouse_alerting.http_api.answers import BaselineAnswer, BaselinesAnswer, BaselineSeries
from spanhouse_alerting.records.alert import fingerprint
from spanhouse_alerting.service import Alerting

_MAX_STEPS = 300


class BaselinesParameters(RangeParameters):
    metric: str | None = Field(None, description="Only the baselines that read or record this metric.")
    limit: Limit = Field(8, description="Maximum number of series of each baseline.")


async def list_baselines(
    alerting: Alerting, context: RequestContext, parameters: BaselinesParameters
) -> BaselinesAnswer:
    tenant, now = context.reader.tenant, alerting.clock()
    baselines = list(alerting.config(tenant).settings.baselines)
    if baselines and parameters.metric is not None:
        entries = await read_catalogue(context.reader, [parameters.metric])
        metrics = [entry.metric for entry in entries if entry.metric.name == parameters.metric]
        names = {name for part in named_parts(metrics) for name in (part.prometheus, part.opentelemetry)}
        baselines = [baseline for baseline in baselines if _concerns(baseline, {parameters.metric, *names})]
    start, end = (max(0, min(now, instant // MILLISECOND_NS)) for instant in (parameters.from_, parameters.to))
    # Ranges exist only for the steps of the analysis.
    step = STEP * max(1, math.ceil((end - start) / STEP / _MAX_STEPS))
    steps, queries = Steps(start - start % step, end, step), alerting.queries(tenant)
    with collect_annotations() as annotations:
        answers = [await _answer(queries, baseline, steps, now, parameters.limit) for baseline in baselines]
    for warning in annotations.warnings:
        context.reader.warn(warning)
    return BaselinesAnswer(times=steps.instants.tolist(), baselines=answers)


def _concerns(baseline: Baseline, names: set[str]) -> bool:
    name_matchers = {Matcher(METRIC_NAME, "=", name) for name in names}
    selectors = selectors_in(parse_expression(baseline.expr))
    return any(name.rpartition(":")[0] == baseline.name for name in names) or any(
        name_matchers.intersection(matchers) for selector in selectors for matchers in selector.alternatives
    )


async def _answer(queries: TenantQueries, baseline: Baseline, steps: Steps, now: int, limit: int) -> BaselineAnswer:
    series: list[BaselineSeries] = []
    problem = None
    try:
        series = await _read_series(queries, baseline, steps, now)
    except (ValueError, *QUERY_ERRORS) as error:
        problem = describe_error(error)
    meta = list_meta(series, limit)
    return BaselineAnswer(name=baseline.name, expr=baseline.expr, series=series[:limit], error=problem, meta=meta)


async def _read_series(queries: TenantQueries, baseline: Baseline, steps: Steps, now: int) -> list[BaselineSeries]:
    expressions = baseline.expr, f"{baseline.name}:low", f"{baseline.name}:high"
    observed, *bounds = [split_series(await evaluate_expression(queries, expr, steps, now)) for expr in expressions]
    lows, highs = ({fingerprint(labels): values for labels, values in bound} for bound in bounds)
    no_range = np.full(steps.count, np.nan)
    ranked = []
    for labels, own in observed:
        key = fingerprint(labels)
        low, high = lows.get(key, no_range), highs.get(key, no_range)
        series = BaselineSeries(labels=dict(labels), values=own.tolist(), low=low.tolist(), high=high.tolist())
        ranked.append((-np.count_nonzero((own < low) | (own > high)), sorted(labels.items()), series))
    return [series for *_, series in sorted(ranked, key=lambda item: item[:2])]
