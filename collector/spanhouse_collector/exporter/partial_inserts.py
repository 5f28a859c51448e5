"""Detection of WAL segments that are partly stored in ClickHouse although their insert failed.

An insert writes to several tables, one after the other. If it fails late, a retry with the same deduplication token
continues, but with another token it would store the spans or log records again. All of a day are stored, or none.
The column `arrived` identifies the segment of a row.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence

from spanhouse_runtime.units import DAY_NS
from spanhouse_storage import Store
from spanhouse_storage.errors import ShardUnavailable
from spanhouse_storage.ingest.frame import Frame, encode_frame
lazy from spanhouse_native import SpanRow, read_spans

from spanhouse_collector.exporter.canonical import canonicalize_request
from spanhouse_collector.signals import TRACES, OtlpSignal

_MAX_FRAMES = 500

_COUNT = """
SELECT uniqExact(tenant, trace_id, span_id) AS count FROM spans_v2
WHERE tenant IN {tenants:Array(String)}
    AND ts BETWEEN fromUnixTimestamp64Nano({first:Int64}, 'UTC') AND fromUnixTimestamp64Nano({last:Int64}, 'UTC')
    AND (tenant, trace_id, span_id) IN
    (
        SELECT id.1, toFixedString(unhex(id.2), 16), toFixedString(unhex(id.3), 8)
        FROM (SELECT arrayJoin(arrayZip({tenants:Array(String)}, {traces:Array(String)}, {spans:Array(String)})) AS id)
    )
"""
_MAX_SAFE_PARTS = 9000
_SAFE_SECONDS = 20.0  # no shard gets that many parts in this time
# In each table of a shard, a segment makes at most one part for each day of its items.
_LATER_PARTS = """
SELECT uniqExact(arrived, toDate(minute)) >= {limit:UInt64} AS is_true FROM {database:Identifier}.{arrivals:Identifier}
WHERE stored >= now64(3) - toIntervalSecond({age:UInt64})
"""
_SEGMENT_ITEMS = """
SELECT count() > 0 AS is_true FROM {database:Identifier}.{items:Identifier}
WHERE arrived = fromUnixTimestamp64Nano({arrived:Int64})
"""
_ON_ALL_REPLICAS = """
SELECT * FROM clusterAllReplicas({{database:String}}, view(SELECT getMacro('shard') AS shard, is_true FROM ({})))
SETTINGS skip_unavailable_shards = 1
"""


def is_partly_stored(signal: OtlpSignal, store: Store, frames: Sequence[Frame], shards: Collection[int] | None) -> bool:
    """Return whether another token could store items of a WAL segment twice. See `_is_true_anywhere`."""
    if signal.tables is None or not frames:
        return False
    return _is_true_anywhere(store, _SEGMENT_ITEMS, shards, items=signal.tables.items, arrived=frames[0].received_at)


def are_spans_stored(store: Store, data: memoryview, frames: Sequence[Frame]) -> bool:
    """Return whether the spans of a segment are stored under any `arrived`, which a migration may have changed.

    This looks for the first and last span of up to 500 requests, on the day that most of these spans belong to. A
    single stored span would prove nothing, because its sender may have sent it again in another batch.
    """
    days: defaultdict[int, dict[tuple[str, str, str], int]] = defaultdict(dict)
    for frame in frames[:: len(frames) // _MAX_FRAMES + 1]:
        for span in _first_and_last_span(data, frame):
            days[span.ts // DAY_NS][frame.tenant, span.trace_id, span.span_id] = span.ts
    if not days:
        return False
    times = max(days.values(), key=len)
    tenants, traces, spans = map(list, zip(*times, strict=True))
    ids = {"tenants": tenants, "traces": traces, "spans": spans}
    parameters = {**ids, "first": min(times.values()), "last": max(times.values())}
    return bool(store.rows(_COUNT, parameters)[0]["count"] == len(times))


def may_have_forgotten(signal: OtlpSignal, store: Store, age: float, shards: Collection[int] | None) -> bool:
    """Return whether so much was stored within `age` seconds that older tokens may be gone. See `_is_true_anywhere`."""
    if signal.tables is None or store.is_embedded or age < _SAFE_SECONDS:
        return False
    arrivals = signal.tables.arrivals
    return _is_true_anywhere(store, _LATER_PARTS, shards, arrivals=arrivals, age=int(age) + 1, limit=_MAX_SAFE_PARTS)


def _is_true_anywhere(store: Store, sql: str, shards: Collection[int] | None, **values: int | str) -> bool:
    """Ask all replicas of some shards, because one may lag. shards: their numbers, or None for the first.

    Raises ShardUnavailable if the result depends on a shard that is down, or another StoreError.
    """
    parameters = {**values, "database": store.layout.shard_database}
    if not store.layout.is_cluster:
        return bool(store.rows(sql, parameters)[0]["is_true"])
    numbers = shards or [0]
    names = {shard.name for shard in store.shards.current(at_least=max(numbers) + 1) if shard.number in numbers}
    rows = [row for row in store.rows(_ON_ALL_REPLICAS.format(sql), parameters) if row["shard"] in names]
    if any(row["is_true"] for row in rows):
        return True
    if names - {row["shard"] for row in rows}:
        raise ShardUnavailable("no replica responds")
    return False


def _first_and_last_span(data: memoryview, frame: Frame) -> list[SpanRow]:
    """Return the first and last valid span of a request, or none if it cannot be converted."""
    body = canonicalize_request(TRACES, bytes(data[frame.body : frame.end]))
    try:
        _, spans = read_spans(encode_frame(frame.tenant, frame.received_at, body))
    except ValueError, MemoryError:
        return []
    return spans[:1] + spans[-1:]
