"""The metric, attributes and labels of stored series by ID. They never change, so they are read once and cached."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakKeyDictionary

from anyio import to_thread
from spanhouse_storage import Store
from spanhouse_storage.semantics.metric_units import UNTRANSLATED

from spanhouse_query.metrics.clickhouse.catalogue import NamedPart, metric_of
from spanhouse_query.metrics.clickhouse.recent_series import HAS_POINTS
from spanhouse_query.metrics.identity.target_labels import replica_labels, target_labels
from spanhouse_query.metrics.series.labels import METRIC_NAME, Identity, identity
from spanhouse_query.metrics.series.metric import Metric
from spanhouse_query.metrics.series.prometheus_names import label_name
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.store_access.reader import Reader

_CACHE_SIZE = 200_000
"""Series of all tenants, about 1 kB each."""
_BATCH_SIZE = 5_000

_SERIES = f"""
SELECT
    metric,
    series AS id,
    any(type)::String AS metric_type,
    any(unit) AS unit,
    any(temporality)::String AS metric_temporality,
    any(monotonic) AS monotonic,
    any(scope_name) AS scope,
    any(attributes) AS attributes,
    any(resource_id) AS resource_id
FROM metric_series
WHERE tenant = {{tenant:String}} AND series IN {{ids:Array(UInt64)}} AND {HAS_POINTS}
GROUP BY metric, series
"""
_RESOURCES = """
SELECT id, attributes FROM resources WHERE tenant = {tenant:String} AND id IN {ids:Array(UInt64)} LIMIT 1 BY id
"""


@dataclass(frozen=True, slots=True)
class CandidateSeries:
    """A series that may have the same labels as other series.

    distinguishing_labels: labels to add if they differ between these series. Otherwise the series are merged.
    """

    series: Series
    distinguishing_labels: Mapping[str, str]
    identity: Identity


@dataclass(frozen=True, slots=True)
class StoredSeries:
    """A metric series in the database.

    attributes: attributes of its data points. resource: attributes of the OpenTelemetry resource that sends the series.
    """

    id: int
    metric: Metric
    scope: str
    attributes: Mapping[str, str]
    resource: Mapping[str, str]
    _candidates: dict[tuple[str, str, bool, str | None], CandidateSeries] = field(default_factory=dict)

    def candidate(
        self, part: NamedPart, *, prometheus_names: bool, replicated_jobs: frozenset[str] = frozenset()
    ) -> CandidateSeries:
        """Return the PromQL series for one part of this stored series, such as the buckets of a histogram.

        prometheus_names: whether to name labels as in Prometheus, not as in OpenTelemetry. replicated_jobs: jobs with
        several parallel processes that have no instance ID.
        """
        replica = replica_labels(self.resource, replicated_jobs) if replicated_jobs else {}
        key = (part.prometheus, part.opentelemetry, prometheus_names, replica.get("instance"))
        if key not in self._candidates:
            is_translated = prometheus_names and self.metric.unit not in UNTRANSLATED
            attributes = _prometheus_labels(self.attributes) if is_translated else _drop_empty(self.attributes)
            labels = {**replica, **attributes, **target_labels(self.resource)}
            labels[METRIC_NAME] = part.prometheus if prometheus_names else part.opentelemetry
            series = Series(labels, self.metric, part.part, (self.id,), self.resource)
            self._candidates[key] = CandidateSeries(series, self._distinguishing_labels, identity(labels))
        return self._candidates[key]

    @property
    def _distinguishing_labels(self) -> Mapping[str, str]:
        labels = {
            "otel_scope_name": self.scope,
            "otel_metric_type": self.metric.type,
            "otel_metric_unit": self.metric.unit,
            "otel_metric_temporality": self.metric.temporality,
            "otel_metric_monotonic": str(self.metric.monotonic).lower(),
        }
        # These keep their labels, so a recording rule that moves here from Prometheus continues its series.
        is_untranslated = self.metric.unit in UNTRANSLATED and self.metric.type in ("gauge", "sum")
        return dict.fromkeys(labels, "") if is_untranslated else labels


_caches: WeakKeyDictionary[Store, dict[tuple[str, int], StoredSeries]] = WeakKeyDictionary()


async def read_stored_series(reader: Reader, ids: Sequence[int], points_from: int = 0) -> list[StoredSeries]:
    """Return the stored series with these IDs, in the same order. Deleted series are left out.

    points_from: unix milliseconds since which all of them have points.
    """
    cache, tenant = _caches.setdefault(reader.store, {}), reader.tenant
    series = {series_id: cached for series_id in ids if (cached := cache.get((tenant, series_id)))}
    missing = [series_id for series_id in ids if series_id not in series]
    # A resource can be large and have thousands of series, so these share its attributes.
    resources: dict[int, Mapping[str, str]] = {}
    for first in range(0, len(missing), _BATCH_SIZE):
        rows = await reader.rows(_SERIES, ids=missing[first : first + _BATCH_SIZE], points_from=points_from)
        if new_ids := {row["resource_id"] for row in rows} - resources.keys():
            resources |= {row["id"]: row["attributes"] for row in await reader.rows(_RESOURCES, ids=sorted(new_ids))}
        batch = await to_thread.run_sync(_parse_rows, rows, resources)
        series |= {s.id: s for s in batch}
        if len(cache) + len(batch) > _CACHE_SIZE:
            cache.clear()
        # A resource is stored shortly after its first series. Until then the metadata is incomplete.
        cache |= {(tenant, s.id): s for s in batch if s.resource}
    return [series[series_id] for series_id in ids if series_id in series]


def _parse_rows(rows: Sequence[Mapping[str, Any]], resources: Mapping[int, Mapping[str, str]]) -> list[StoredSeries]:
    return [
        StoredSeries(row["id"], metric_of(row), row["scope"], row["attributes"], resources.get(row["resource_id"], {}))
        for row in rows
    ]


def _drop_empty(attributes: Mapping[str, str]) -> dict[str, str]:
    return {key: value for key, value in attributes.items() if value}


def _prometheus_labels(attributes: Mapping[str, str]) -> dict[str, str]:
    """Translate attribute names to Prometheus label names.

    If several attributes give the same label, their values are joined by a semicolon.
    """
    labels: dict[str, str] = {}
    for key in sorted(attributes):
        if value := attributes[key]:
            label = label_name(key)
            labels[label] = f"{labels[label]};{value}" if label in labels else value
    return labels
