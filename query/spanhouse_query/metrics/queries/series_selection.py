"""Selection of the stored series that a metric query reads, with the group of each series."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from spanhouse_query.filters import SERIES
from spanhouse_query.filters.condition import filter_condition
from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.metrics.clickhouse.recent_series import HAS_POINTS, points_from
from spanhouse_query.metrics.clickhouse.series_metadata import read_stored_series
from spanhouse_query.metrics.identity.services import series_table
from spanhouse_query.metrics.queries.grouping import Grouping
from spanhouse_query.metrics.queries.metric_lookup import IS_FROM_PROMETHEUS, QueriedMetric
from spanhouse_query.metrics.series import Labels, Metric, Selection, Series
from spanhouse_query.store_access.reader import Reader

_MAX_SERIES = 200_000
_ID_LABEL = "__spanhouse_series_id__"


async def select_series(
    reader: Reader, metric: QueriedMetric, q: str | None, grouping: Grouping, *, since: int
) -> Selection:
    """Return the stored series of a metric that satisfy a filter and have data points after a timestamp.

    The labels of a series are the attributes of its group, and its ID (see `group_labels`). q: the filter, or
    None for all series. since: the timestamp in unix milliseconds. Raises Problem for an invalid filter (400) and for
    too many series (422).
    """
    condition, parameters = await series_condition(reader, q)
    table = await series_table(reader) if condition or "service" in grouping.names else "metric_series"
    rows = await reader.rows(
        f"{series_sql(condition, grouping, table)}\n    LIMIT {_MAX_SERIES + 1}",
        {
            **parameters,
            **grouping.parameters,
            "metric": metric.name,
            "type": metric.type,
            "unit": metric.unit,
            "monotonic": int(metric.monotonic),
            "points_from": points_from(reader, since),
        },
    )
    if len(rows) > _MAX_SERIES:
        raise query_too_large(
            f"the query selects more than {_MAX_SERIES:,} series of {metric.name!r}; add conditions to q"
        )
    kinds = {
        (temporality == "cumulative", monotonic): Metric(metric.name, metric.type, metric.unit, temporality, monotonic)
        for temporality in ("delta", "cumulative")
        for monotonic in (False, True)
    }
    # What the rollups have depends on how a series was stored, which can vary within a Prometheus metric.
    counters = {row["series"] for row in rows if row["monotonic"]}
    variants = await _group_variants(reader, rows)
    series = []
    for row in rows:
        if ids := variants.get(row["series"], (row["series"],)):
            labels = {name: value for name, value in zip(grouping.names, row["keys"], strict=True) if value is not None}
            labels[_ID_LABEL] = str(row["series"])
            kind = kinds[row["cumulative"], not counters.isdisjoint(ids)]
            series.append(Series(labels, kind, "value", ids))
    return Selection(series)


async def _group_variants(reader: Reader, rows: Sequence[Mapping[str, Any]]) -> dict[int, tuple[int, ...]]:
    """Return all ids of a series by its first one, and none for its others.

    The id depends on the resource's schema URL, and on the type of a Prometheus metric. In the data of earlier
    releases, it also depends on the order of the resource's attributes.
    """
    counts = Counter(row["signature"] for row in rows)
    signatures = {row["series"]: row["signature"] for row in rows if counts[row["signature"]] > 1}
    groups = defaultdict(list)
    for stored in await read_stored_series(reader, sorted(signatures)):
        if stored.resource:
            groups[signatures[stored.id], frozenset(stored.resource.items())].append(stored.id)
    return {own: tuple(ids) if own == ids[0] else () for ids in groups.values() for own in ids}


def group_labels(labels: Labels) -> Labels:
    """Return the labels of the group to which a series from `select_series` belongs."""
    return {name: value for name, value in labels.items() if name != _ID_LABEL}


async def series_condition(reader: Reader, q: str | None) -> tuple[str, dict[str, Any]]:
    """Return an SQL condition that begins with AND, and its parameters, for a filter on series.

    The condition is empty without a filter.
    """
    if q is None or not q.strip():
        return "", {}
    series_filter = await filter_condition(reader, q, SERIES)
    return f" AND {series_filter.sql}", series_filter.parameters


def series_sql(condition: str, grouping: Grouping, table: str = "metric_series") -> str:
    """Return an SQL query for the ID, group and temporality of each series, and a hash of all but its resource.

    condition: an additional SQL condition, which is empty or begins with AND. table: see `series_table`.
    """
    keys = ", ".join(f"{{{name}:String}}" for name in grouping.parameters)
    # The join copies these attributes for each series.
    sender = f"""
    ANY LEFT JOIN
    (
        SELECT id, mapFilter((key, _) -> key IN ({keys}), attributes) AS sender
        FROM resources WHERE tenant = {{tenant:String}}
    ) AS r ON r.id = s.resource_id"""
    return f"""SELECT s.series AS series, {grouping.sql} AS keys, cumulative, monotonic, signature
    FROM
    (
        SELECT series, service, attributes, resource_id, monotonic, temporality != 'delta' AS cumulative,
            cityHash64(scope_name, cumulative, mapSort(attributes)) AS signature
        FROM {table}
        WHERE tenant = {{tenant:String}} AND metric = {{metric:String}} AND unit = {{unit:String}}
            AND (type = {{type:String}} AND monotonic = {{monotonic:UInt8}} OR {IS_FROM_PROMETHEUS})
            AND {HAS_POINTS}{condition}
        LIMIT 1 BY series
    ) AS s{sender if "sender" in grouping.sql else ""}"""
