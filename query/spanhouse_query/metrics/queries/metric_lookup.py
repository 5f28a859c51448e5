"""The search for the metric that a query names. Several metrics may share a name."""

import difflib
from collections.abc import Sequence
from dataclasses import dataclass, replace

from spanhouse_storage.semantics.metric_units import REMOTE_WRITE

from spanhouse_query.http_api.problems import Problem, invalid_parameter, not_found
from spanhouse_query.metrics.clickhouse.recent_series import ALL_METRICS
from spanhouse_query.metrics.series import MetricType
from spanhouse_query.metrics.series.metric import COUNTER_SUFFIXES
from spanhouse_query.store_access.reader import Reader

_MAX_SUGGESTIONS = 5
_MAX_NAMES = 10_000

# A Prometheus metric is stored with the type that its target declares, or that its name suggests if the sender does
# not pass that on. Both are one metric, with the declared type.
IS_FROM_PROMETHEUS = f"(unit = '{REMOTE_WRITE}' AND type IN ('gauge', 'sum'))"
TYPE_GROUP = f"if({IS_FROM_PROMETHEUS}, ('', false), (type::String, monotonic::Bool))"
_IS_DECLARED = f"monotonic != match(metric, '({'|'.join(COUNTER_SUFFIXES)})$')"
TYPE_COLUMNS = f"argMax(type::String, {_IS_DECLARED}) AS metric_type, argMax(monotonic, {_IS_DECLARED}) AS is_monotonic"

_METRICS_OF_NAME = f"""
SELECT
    {TYPE_COLUMNS},
    unit,
    arraySort(groupUniqArray(temporality::String)) AS temporalities,
    argMax(latest_description, until) AS shown_description
FROM {ALL_METRICS}
WHERE metric = {{metric:String}}
GROUP BY {TYPE_GROUP}, unit
ORDER BY metric_type, unit, is_monotonic
"""
_NAMES = f"SELECT DISTINCT metric FROM {ALL_METRICS} LIMIT {{limit:UInt32}}"


@dataclass(frozen=True, slots=True)
class QueriedMetric:
    """A metric with one type, unit and monotonicity. Its series may have different temporalities."""

    name: str
    type: MetricType
    unit: str
    monotonic: bool
    temporalities: Sequence[str]
    description: str

    @property
    def is_histogram(self) -> bool:
        """Whether the data points of the metric count measurements in buckets."""
        return self.type in ("histogram", "exponential_histogram")

    @property
    def is_additive(self) -> bool:
        """Whether the data points of the metric count events, rather than measure a level."""
        return self.type not in ("gauge", "sum") or self.monotonic or list(self.temporalities) == ["delta"]

    @property
    def kind(self) -> str:
        """The type of the metric as error messages describe it, such as `a monotonic sum`."""
        if self.type == "sum":
            return "a monotonic sum" if self.monotonic else "a sum that is not monotonic"
        return f"an {self.type}" if self.type.startswith("e") else f"a {self.type}"

    def read_as(self, type_: str | None) -> QueriedMetric:
        """Return a Prometheus metric with the requested type, if its name suggests that. Others stay the same."""
        suggested_type: MetricType = "sum" if self.name.endswith(COUNTER_SUFFIXES) else "gauge"
        if self.unit == REMOTE_WRITE and self.type in ("gauge", "sum") and type_ == suggested_type:
            return replace(self, type=suggested_type, monotonic=suggested_type == "sum")
        return self


async def find_metric(
    reader: Reader, name: str, *, type_: str | None, unit: str | None, monotonic: bool | None
) -> QueriedMetric:
    """Return the metric with the given name, type, unit and monotonicity, where None allows any value.

    Raises Problem: 404 with similar names if there is no such metric, and 400 with the distinguishing parameter if
    there are several.
    """
    metrics = [
        QueriedMetric(
            name=name,
            type=row["metric_type"],
            unit=row["unit"],
            monotonic=bool(row["is_monotonic"]),
            temporalities=row["temporalities"],
            description=row["shown_description"],
        ).read_as(type_)
        for row in await reader.cached_rows(["metric_series"], _METRICS_OF_NAME, metric=name)
    ]
    if not metrics:
        names = [row["metric"] for row in await reader.rows(_NAMES, limit=_MAX_NAMES)]
        similar = difflib.get_close_matches(name, names, _MAX_SUGGESTIONS)
        raise not_found(f"there is no metric {name!r}; see /api/v1/metrics", allowed=similar)
    matches = [
        metric
        for metric in metrics
        if type_ in (None, metric.type)
        and unit in (None, metric.unit)
        and (monotonic in (None, metric.monotonic) or metric.type != "sum")
    ]
    if not matches:
        raise not_found(f"no metric {name!r} has the given type, unit and monotonic: there is {_describe(metrics)}")
    if len(matches) > 1:
        raise _ambiguous(name, matches)
    return matches[0]


def _ambiguous(name: str, metrics: Sequence[QueriedMetric]) -> Problem:
    values: list[tuple[str, list[str]]] = [
        ("type", sorted({metric.type for metric in metrics})),
        ("unit", sorted({metric.unit for metric in metrics})),
        ("monotonic", ["false", "true"]),
    ]
    parameter, allowed = next(pair for pair in values if len(pair[1]) > 1)
    detail = f"several metrics have the name {name!r}: {_describe(metrics)}; select one with {parameter}"
    return invalid_parameter(parameter, detail, allowed=allowed)


def _describe(metrics: Sequence[QueriedMetric]) -> str:
    return " and ".join(f"{metric.kind} in unit {metric.unit!r}" for metric in metrics)
