"""The series `traces_new_exceptions`, which counts the exceptions that a release has introduced."""

from collections import Counter
from collections.abc import Mapping

from spanhouse_query.interface.errors import (
    FRAME_PATTERNS,
    STACK_PATTERNS,
    build_is_record_repeated,
    build_is_repeated,
    count_unmuted,
    logged_exceptions_sql,
    name_types,
)
from spanhouse_query.interface.filters import LOG, build_span_filter
from spanhouse_query.interface.series import METRIC_NAME
from spanhouse_query.interface.services import ENVIRONMENT_SQL, read_releases
from spanhouse_query.interface.tenant_data import SPANS_IN_RANGE, TenantQueries, TimeRange
from spanhouse_runtime.units import HOUR_NS, MILLISECOND_NS, MINUTE_NS
from spanhouse_storage.table_watch import TableWatch

from spanhouse_alerting.evaluation.recording import Sample, store_series

_INTERVAL = 60_000
_WATCH_NS = 30 * MINUTE_NS
_COMPARED_NS = 3 * HOUR_NS
_MAX_RELEASES = 10
# Without spans of an earlier version, nothing is known about its exceptions.
_MIN_EARLIER_SPANS = 100
_MIN_PAUSE_NS = 4 * MINUTE_NS  # as long as the other rules need to recover
# Between exceptions at random times, less than 1 % of the gaps are five times as long as their mean.
_PAUSE_IN_GAPS = 5

# Logs from files often name no environment, so they count for each.
_ELSEWHERE = f"WHERE tenant = {{tenant:String}} AND {ENVIRONMENT_SQL} NOT IN ('', {{environment:String}})"

_NEW_TYPES_SQL = f"""
SELECT type, later AS exceptions, first_at, last_at
FROM
(
    SELECT
        type, countIf(is_released) AS later, countIf(NOT is_released) AS earlier,
        min(toUnixTimestamp64Nano(ts)) AS first_at, max(toUnixTimestamp64Nano(ts)) AS last_at,
        sumIf(earlier, type = '') OVER () AS earlier_spans
    FROM
    (
        SELECT
            resource_id IN (
                SELECT id FROM resources
                WHERE tenant = {{tenant:String}} AND attributes['service.version'] = {{version:String}}
            ) AS is_released,
            arrayJoin(arrayDistinct(arrayPushBack(
                arrayMap(event -> if(event.name = 'exception' AND NOT (%s), event.attributes['exception.type'], ''),
                    events),
                ''))) AS type,
            ts
        FROM spans_v2
        WHERE {SPANS_IN_RANGE} AND service = {{service:String}} AND resource_id NOT IN (
            SELECT id FROM resources {_ELSEWHERE}
        )%s
    )
    GROUP BY type
)
WHERE type != '' AND earlier = 0 AND earlier_spans >= {_MIN_EARLIER_SPANS}
ORDER BY exceptions DESC, type
LIMIT 20
"""
_RECORDS_SQL = logged_exceptions_sql(of_service=True)
# A record without a version belongs to the release by its time. Without earlier logs, nothing is known.
_LOGGED_SQL = f"""
        UNION ALL
        WITH (
            SELECT (groupArrayIf(id, v = {{version:String}}), groupArrayIf(id, v = ''))
            FROM
            (
                SELECT id, attributes['service.version'] AS v FROM log_resources
                WHERE tenant = {{tenant:String}} AND service = {{service:String}}
            )
        ) AS senders
        SELECT
            has(senders.1, resource_id)
                OR has(senders.2, resource_id) AND ts >= fromUnixTimestamp64Nano({{start:Int64}}) AS is_released,
            type,
            ts
        FROM (%s)
        WHERE type != '' AND NOT (%s) AND resource_id NOT IN (SELECT id FROM log_resources {_ELSEWHERE}) AND (
            SELECT count() FROM log_counts_1m
            WHERE tenant = {{tenant:String}} AND service = {{service:String}}
                AND minute < toDateTime(intDiv({{start:Int64}}, 1000000000) - 120)
        ) > 0"""


class NewExceptionCounter:
    """Counts, for 30 minutes after a release, the exceptions of a new type in its spans and log records.

    The other versions are read from three hours before the release on. Only the ten latest releases are watched.
    Muted errors do not count. Without a release, no spans are read. The count of an exception that has stopped, as
    after a rollback, is 0.
    """

    def __init__(self, queries: TenantQueries) -> None:
        self._queries = queries
        self._minute: int | None = None
        self._watch = TableWatch(queries.store, "spans_v2")
        self._is_settled = False  # whether there is no release, and no span has arrived for a minute

    async def update(self, now: int) -> None:
        """Store the current counts, unless this was tried in the same minute. Raises StoreError."""
        is_unchanged = not self._watch.has_changed()
        if self._minute == now // _INTERVAL or (is_unchanged and self._is_settled):
            return
        self._minute, self._is_settled = now // _INTERVAL, False
        self._watch.begin()
        samples: list[Sample] = []
        with self._queries.context(now) as context:
            releases = await read_releases(context.reader, now * MILLISECOND_NS - _WATCH_NS, by_arrival=True)
            self._watch.confirm()
            self._is_settled = is_unchanged and not releases  # resources are stored after their spans
            for release in [run for run in releases if not run.is_rollback][:_MAX_RELEASES]:
                names = {"service": release.service, "environment": release.environment, "version": release.version}
                time_range = TimeRange(release.start - _COMPARED_NS, now * MILLISECOND_NS)
                where = await build_span_filter(context.reader, time_range, service=release.service)
                logged = ""
                if await context.reader.freshness(LOG.resources):
                    repeats = await build_is_record_repeated(context.reader, time_range, release.service, _RECORDS_SQL)
                    logged = _LOGGED_SQL % (_RECORDS_SQL, repeats)
                sql = _NEW_TYPES_SQL % (await build_is_repeated(context.reader, where), logged)
                parameters = {**where.parameters, **names, **STACK_PATTERNS, **FRAME_PATTERNS, "start": release.start}
                rows = await context.reader.rows(sql, parameters)
                counts = {row["type"]: row["exceptions"] for row in rows}
                stopped = {row["type"] for row in rows if _has_stopped(row, time_range.end)}
                unmuted = await count_unmuted(context, release.service, counts, time_range)
                type_names = await name_types(context, release.service, counts, time_range)
                named_counts = Counter[str]()
                for type_, count in counts.items():
                    current = 0 if type_ in stopped else min(count, unmuted.get(type_, count))
                    named_counts[type_names.get(type_, type_)] += current
                for type_, count in named_counts.items():
                    labels = {METRIC_NAME: "traces_new_exceptions", **names, "exception_type": type_}
                    samples.append(({name: value for name, value in labels.items() if value}, now, count))
        if samples:
            await store_series(self._queries.store, self._queries.tenant, samples)


def _has_stopped(row: Mapping[str, int], now_ns: int) -> bool:
    """Return whether the time since the last exception is too long to be one of the usual gaps between them."""
    mean_gap = (row["last_at"] - row["first_at"]) / row["exceptions"]
    return now_ns - row["last_at"] > max(_MIN_PAUSE_NS, _PAUSE_IN_GAPS * mean_gap)
