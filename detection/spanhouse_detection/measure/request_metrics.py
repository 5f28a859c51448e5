"""The requests and failures of services that send request metrics, but no spans. Times are unix seconds.

`accounts` exports `http.server.request.duration` each minute. From 12:04:20 to 12:05:20, its count with the status 200
grows by 120, and that with 503 by 180. So the minute 12:05 has 300 requests, of which 180 have failed.
"""

import re
from collections.abc import Collection
from functools import partial
from typing import Any

import numpy as np
from spanhouse_query.interface.metric_sources import HAS_POINTS, StoredMetrics, points_from
from spanhouse_query.interface.promql import LOOKBACK
from spanhouse_query.interface.rollups import RequestView, select_red_source
from spanhouse_query.interface.series import (
    METRIC_NAME,
    Floats,
    Grouping,
    Matcher,
    Matrix,
    Selector,
    Steps,
    WindowQuery,
    keep_labels,
    with_labels,
)
from spanhouse_query.interface.tenant_data import Reader, RequestContext, TimeRange
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S, SECOND_MS, SECOND_NS
from spanhouse_storage.semantics.conventions import HTTP_STATUS, RPC_STATUS, RPC_SYSTEM
lazy from spanhouse_native import has_request_failed

HISTOGRAMS = ("http.server.request.duration", "http.server.duration", "rpc.server.duration", "rpc.server.call.duration")

_LABELS = ("spanhouse_service", "spanhouse_environment", "error.type", *HTTP_STATUS, *RPC_STATUS, *RPC_SYSTEM)
_MAX_NAMED_SERVICES = 200  # ClickHouse limits the size of a parameter
_SENDERS_SQL = f"""
SELECT DISTINCT service::String AS name, metric
FROM metric_series WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND {HAS_POINTS}
"""
_LAST_IMPORT_SQL = f"""
SELECT toUnixTimestamp64Milli(max(arrived)) AS at FROM metric_arrivals
WHERE tenant = {{tenant:String}} AND until > now() - {4 * DAY_S} AND until < arrived - {{age:UInt32}}
"""


async def count_requests(context: RequestContext, periods: range) -> dict[tuple[str, str], Floats]:
    """Return the requests and the failures in each period, by service and environment."""
    senders = await _list_senders(context.reader, periods.start)
    untraced = await _leave_out_traced(context, {name for name, _ in senders}, periods[-1] // HOUR_S * HOUR_S)
    counts: dict[tuple[str, str], Floats] = {}
    for metric in sorted({metric for name, metric in senders if name in untraced}):
        matrix = await _read_increases(context, metric, untraced, periods)
        for labels, requests in zip(matrix.labels, np.nan_to_num(matrix.nan_filled), strict=True):
            key = labels.get("spanhouse_service", ""), labels.get("spanhouse_environment", "")
            if not untraced.isdisjoint(_spell(key[0])):
                counts[key] = counts.get(key, 0) + np.array([requests, requests * has_request_failed(dict(labels))])
    return counts


async def read_metrics_version(reader: Reader, end: int, age: int) -> int:
    """Return a number that changes with the senders, and if points are added to an hour that is older than `age`."""
    if not (senders := await _list_senders(reader, end)):
        return 0
    (row,) = await _read_after_writes(reader, "metric_arrivals", _LAST_IMPORT_SQL, age=age)
    return hash((senders, row["at"]))


async def _list_senders(reader: Reader, since: int) -> frozenset[tuple[str, str]]:
    """Return the services that send request metrics, each with the name of a histogram."""
    start = points_from(reader, since // HOUR_S * HOUR_S * SECOND_MS)
    rows = await _read_after_writes(reader, "metric_series", _SENDERS_SQL, metrics=list(HISTOGRAMS), points_from=start)
    return frozenset((row["name"], row["metric"]) for row in rows)


async def _read_after_writes(reader: Reader, table: str, sql: str, **parameters: Any) -> list[dict[str, Any]]:
    """Unlike `cached_rows`, this runs no statement each minute while the embedded engine is idle."""
    writes, load = reader.store.write_count(table, *reader.cache.filter_tables), partial(reader.rows, sql, parameters)
    return await reader.cache.read((sql, repr(parameters)), load, version=reader.now if writes is None else writes)


async def _leave_out_traced(context: RequestContext, names: set[str], hour: int) -> set[str]:
    """Return the services that have had no spans of requests in an hour, or in the day before it."""
    if names:
        load = partial(_list_traced, context, hour - DAY_S, hour)
        names = names - await context.cache.read(("services with spans", hour), load, version=hour)
    return names - await _list_traced(context, hour, hour + HOUR_S) if names else names


async def _list_traced(context: RequestContext, start: int, end: int) -> set[str]:
    time_range = TimeRange(max(start, 0) * SECOND_NS, max(end, 0) * SECOND_NS)
    view = await RequestView.read(context, time_range)
    red = view.of_rollups(select_red_source(time_range, context.settings.retention, context.reader.now))
    sql = f"SELECT DISTINCT r.service::String AS name FROM ({red.sql}\n) AS r WHERE r.entry"
    return {name for row in await context.reader.rows(sql, red.parameters) for name in _spell(row["name"])}


def _spell(service: str) -> tuple[str, str]:
    """Services with equal names are stored as namespace/name, but their metrics are not."""
    return service, service.rpartition("/")[2]


async def _read_increases(context: RequestContext, metric: str, names: Collection[str], periods: range) -> Matrix:
    """Return the growth of a histogram's count by service and outcome. If the names are many, others are read too."""
    pattern = "|".join(map(re.escape, sorted(names))) if len(names) <= _MAX_NAMED_SERVICES else ".*"
    selector = Selector(((Matcher(METRIC_NAME, "=", f"{metric}_count"), Matcher("service_name", "=~", pattern)),))
    start, last, step = (seconds * SECOND_MS for seconds in (periods.start, periods[-1], periods.step))
    query = WindowQuery("increase", Steps(start + step, last + step, step), step)
    if periods.step == MINUTE_S:  # a minute may have only one point, so its increase begins at the point before it
        query = query.extend(LOOKBACK, is_smoothed=False)
    source = StoredMetrics(context.reader, cache=context.cache)
    selection = await source.select(with_labels(selector, _LABELS), query.steps.start - query.window, query.steps.last)
    return await source.evaluate(selection, query, Grouping("sum", keep_labels(_LABELS)))
