"""Reading of exemplars (single measurements with a link to a trace) from stored metric data points."""

from base64 import b64decode, b64encode
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from opentelemetry.proto.common.v1.common_pb2 import AnyValue

from spanhouse_query.metrics.clickhouse.points.columns import PointRange
from spanhouse_query.metrics.clickhouse.points.numbers import number_label
from spanhouse_query.metrics.series.metric import POINT_TABLES
from spanhouse_query.metrics.series.prometheus_names import label_name
from spanhouse_query.metrics.series.source import Exemplar, Series
from spanhouse_query.store_access.reader import Reader

# The hashes of a check are left out: they depend on the secrets, so a viewer could test guesses with them.
_EXEMPLARS = """
SELECT
    series,
    toUnixTimestamp64Milli(e.ts) AS at,
    e.value AS value,
    lower(hex(e.trace_id)) AS trace_id,
    lower(hex(e.span_id)) AS span_id,
    arrayMap(a -> (a.key, base64Encode(a.value)), e.attributes) AS attributes
FROM {table}
ARRAY JOIN exemplars AS e
WHERE {where} AND NOT arrayExists(a -> a.key IN ('check.fingerprint', 'check.digest'), e.attributes)
ORDER BY metric, series, at
LIMIT 1 BY series, at, trace_id, span_id
LIMIT {{limit:UInt32}}
"""
_TABLES_WITH_EXEMPLARS = ("metric_numbers", "metric_histograms", "metric_exponential_histograms")


async def read_exemplars(
    reader: Reader, selection: Sequence[Series], after: int, until: int, *, limit: int
) -> list[tuple[Series, list[Exemplar]]]:
    """Return the stored exemplars in the time range (after, until], for each series that has any.

    after, until: unix milliseconds. limit: maximum number of exemplars from each database table.
    """
    exemplars: dict[tuple[str, int], list[Exemplar]] = defaultdict(list)
    for table in _TABLES_WITH_EXEMPLARS:
        group = [series for series in selection if _table(series) == table]
        if not group:
            continue
        metrics = sorted({series.metric.name for series in group})
        ids = sorted({series_id for series in group for series_id in series.ids})
        points = PointRange(table, metrics, ids, after, until)
        sql = _EXEMPLARS.format(table=table, where=points.condition)
        for row in await reader.rows(sql, points.parameters, limit=limit):
            exemplars[table, row["series"]].append(_exemplar(row))
    pairs = [
        (series, [exemplar for series_id in series.ids for exemplar in exemplars.get((_table(series), series_id), ())])
        for series in selection
    ]
    return [pair for pair in pairs if pair[1]]


def _table(series: Series) -> str:
    return "" if series.part == "info" else POINT_TABLES[series.metric.type]


def _exemplar(row: Mapping[str, Any]) -> Exemplar:
    ids = {"trace_id": row["trace_id"], "span_id": row["span_id"]}
    labels = {label_name(key): _as_text(value) for key, value in row["attributes"]}
    return Exemplar({**labels, **{name: value for name, value in ids.items() if value}}, row["at"], row["value"])


def _as_text(encoded: str) -> str:
    """Convert a base64-encoded protobuf AnyValue to text, in the same way as the attributes of stored series."""
    value = AnyValue.FromString(b64decode(encoded))
    match value.WhichOneof("value"):
        case None:
            return ""
        case "string_value":
            return value.string_value
        case "bool_value":
            return "true" if value.bool_value else "false"
        case "int_value":
            return str(value.int_value)
        case "double_value":
            return number_label(value.double_value)
        case "bytes_value":
            return b64encode(value.bytes_value).decode()
        case kind:
            return b64encode(getattr(value, kind).SerializeToString()).decode()
