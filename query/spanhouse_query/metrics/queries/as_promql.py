"""The endpoint GET /api/v1/metrics/promql, which translates a metric query to PromQL, so that a rule can use it."""

import json
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from pydantic import BaseModel, Field
from spanhouse_storage.semantics.metric_units import REMOTE_WRITE

from spanhouse_query.filters import SERIES, ast, parse
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.metrics.identity.identities import label_of
from spanhouse_query.metrics.identity.learning import read_identities
from spanhouse_query.metrics.identity.services import service_label
from spanhouse_query.metrics.queries.metric_lookup import QueriedMetric
from spanhouse_query.metrics.queries.parameters import MetricParameters
from spanhouse_query.metrics.queries.plan import INCREASES, Plan, make_plan, quantile_of
from spanhouse_query.metrics.queries.responses import MetricInfo, metric_info
from spanhouse_query.metrics.series.metric import Metric
from spanhouse_query.metrics.series.prometheus_names import label_name, prometheus_name
from spanhouse_query.metrics.series.resource_labels import RESOURCE_LABELS
from spanhouse_query.store_access.reader import Reader

_WINDOW = "5m"
"""Has several points of a series that is exported each minute."""
_RESOURCE_KEYS = """
WITH own AS (SELECT * FROM metric_series WHERE tenant = {tenant:String} AND metric = {metric:String})
SELECT DISTINCT arrayJoin(mapKeys(attributes)) AS key FROM resources
WHERE tenant = {tenant:String} AND id IN (SELECT resource_id FROM own)
    AND key NOT IN (SELECT arrayJoin(mapKeys(attributes)) FROM own)
"""
_LACKS_BOUNDS = """
SELECT count() > 0 AND NOT max(arrayExists(bound -> isFinite(bound), bounds)) AS result FROM metric_histograms
WHERE tenant = {tenant:String} AND metric = {metric:String} AND NOT bitTest(flags, 0) AND toStartOfHour(ts) >= (
    SELECT toStartOfHour(max(least(last_point, last_seen)) - INTERVAL 1 HOUR) FROM metric_series
    WHERE tenant = {tenant:String} AND metric = {metric:String}
)
"""


class MetricPromqlAnswer(BaseModel):
    """A metric query in PromQL."""

    metric: MetricInfo
    query: str = Field(description="Each value covers five minutes.")


async def metrics_promql(context: RequestContext, parameters: MetricParameters) -> MetricPromqlAnswer:
    metric, plan = await parameters.resolve(context)
    if metric.type == "histogram" and parameters.aggregation is None:
        (row,) = await context.reader.rows(_LACKS_BOUNDS, metric=metric.name)
        plan = make_plan(metric, "avg", None) if row["result"] else plan
    names = await _LabelNames.read(context.reader, metric)
    matchers = list(_matchers(names, parse(parameters.q, SERIES))) if parameters.q and parameters.q.strip() else []
    labels = [names.of(key, "group_by") for key in parameters.group_by.keys]
    return MetricPromqlAnswer(metric=metric_info(metric, plan), query=_translate(metric, plan, matchers, labels))


def _translate(metric: QueriedMetric, plan: Plan, matchers: list[str], labels: list[str]) -> str:
    name = prometheus_name(Metric(metric.name, metric.type, metric.unit, monotonic=metric.monotonic))
    if metric.unit == REMOTE_WRITE and not _is_plain(name.replace(":", "_")):
        name, matchers = "", [_quote(name), *matchers]
    selection = (f"{{{', '.join(matchers)}}}" if matchers else "") + f"[{_WINDOW}]"

    def aggregate(operator: str, function: str, suffix: str = "", *more_labels: str) -> str:
        by = f" by ({', '.join([*labels, *more_labels])}) " if labels or more_labels else ""
        quantile, inner_quantile = quantile_of(operator), quantile_of(function)
        values = f"{name}{suffix}{selection}"
        if inner_quantile is not None:
            values = f"quantile_over_time({inner_quantile:.10g}, {values})"
        else:
            values = f"{function if function in INCREASES else f'{function}_over_time'}({values})"
        return f"{operator}{by}({values})" if quantile is None else f"quantile{by}({quantile:.10g}, {values})"

    aggregation = plan.aggregation
    if plan.over_time and aggregation != "last":
        return aggregate("sum" if aggregation in INCREASES else aggregation, plan.over_time)
    if plan.quantile is not None:
        buckets = aggregate("sum", "rate", "_bucket", "le") if metric.type == "histogram" else aggregate("sum", "rate")
        return f"histogram_quantile({plan.quantile:.10g}, {buckets})"
    if aggregation == "avg":
        return f"{aggregate('sum', 'rate', '_sum')} / {aggregate('sum', 'rate', '_count')}"
    if aggregation in ("sum", "count", *INCREASES):
        function = "rate" if aggregation == "rate" else "increase"
        return aggregate("sum", function, "_sum" if aggregation == "sum" else "_count")
    raise invalid_parameter("aggregation", f"PromQL has no {aggregation} of {metric.kind}; choose another aggregation")


def _matchers(names: _LabelNames, node: ast.Node) -> Iterator[str]:
    match node:
        case ast.And(operands):
            for operand in operands:
                yield from _matchers(names, operand)
        case ast.Exists(attribute):
            yield f'{names.of(attribute, "q")}!=""'
        case ast.In(left, values):
            yield f"{names.of(left, 'q')}=~{_quote('|'.join(re.escape(_text(value)) for value in values))}"
        case ast.Compare(left, "=" | "!=" | "=~" | "!~" as operator, value):
            # In a filter, a pattern matches anywhere, and no comparison is true for a missing attribute.
            text = f".*(?:{value}).*" if "~" in operator else _text(value)
            yield f"{names.of(left, 'q')}{operator}{_quote(text)}"
            if operator != "=":
                yield f'{names.of(left, "q")}!=""'
        case _:
            raise invalid_parameter("q", "PromQL has only the conditions =, !=, =~, !~, in and exists, joined by and")


@dataclass(frozen=True, slots=True)
class _LabelNames:
    """resource_keys: the attributes that only resources of the metric have. identifying_keys: see `Identities`."""

    metric: QueriedMetric
    service: str
    resource_keys: Collection[str]
    identifying_keys: Collection[str]

    @classmethod
    async def read(cls, reader: Reader, metric: QueriedMetric) -> _LabelNames:
        resource_keys = {row["key"] for row in await reader.rows(_RESOURCE_KEYS, metric=metric.name)}
        identities = await read_identities(reader)
        return cls(metric, await service_label(reader), resource_keys, identities.all_keys)

    def of(self, key: ast.Field | ast.Attribute, parameter: str) -> str:
        if isinstance(key, ast.Field):
            return self.service
        is_of_resource = key.scope == "resource" or (key.scope == "any" and key.key in self.resource_keys)
        if is_of_resource and key.key not in RESOURCE_LABELS:
            if key.key not in self.identifying_keys:
                raise invalid_parameter(parameter, f"the resource attribute {key.key!r} is not a label in PromQL")
            return label_of(key.key)
        if self.metric.unit != REMOTE_WRITE:
            return label_name(key.key)
        return key.key if _is_plain(key.key) else _quote(key.key)


def _is_plain(name: str) -> bool:
    return name.isascii() and name.isidentifier()


def _text(value: ast.Value) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    return value if isinstance(value, str) else f"{value:.15g}"


def _quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)
