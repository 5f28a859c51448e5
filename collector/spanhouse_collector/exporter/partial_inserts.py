"""Detection of log segments that are partly stored in ClickHouse although their insert failed.

An insert writes to several tables, one after the other. If it fails late, a retry with the same deduplication token
continues, but with another token it would store the spans again. All spans of a day are stored, or none. A single
stored span proves nothing, because its sender may have sent it again in another batch.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Sequence

from google.protobuf.message import DecodeError
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_storage import Store
from spanhouse_storage.frame import Frame
from spanhouse_storage.schema_changes import wait_for_table

from spanhouse_collector.signals import OtlpSignal
from spanhouse_collector.signals.signal import TRUSTED_FUTURE, TRUSTED_PAST
from spanhouse_collector.signals.spans import has_valid_ids

_MAX_FRAMES = 500
_DAY = 86_400 * 10**9

_COUNT = """
SELECT uniqExact(tenant, trace_id, span_id) AS count FROM all_spans
WHERE tenant IN {tenants:Array(String)}
    AND ts BETWEEN fromUnixTimestamp64Nano({first:Int64}, 'UTC') AND fromUnixTimestamp64Nano({last:Int64}, 'UTC')
    AND (tenant, trace_id, span_id) IN
    (
        SELECT id.1, toFixedString(unhex(id.2), 16), toFixedString(unhex(id.3), 8)
        FROM (SELECT arrayJoin(arrayZip({tenants:Array(String)}, {traces:Array(String)}, {spans:Array(String)})) AS id)
    )
"""
_MAX_SAFE_PARTS = 9000
_SAFE_SECONDS = 20.0  # in which no shard takes that many
# In each table of a shard, a segment makes at most one part for each day of its spans.
_LATER_PARTS = """
SELECT shardNum() AS shard, uniqExact(arrived, toDate(minute)) AS parts FROM arrivals
WHERE stored >= now64(3) - toIntervalSecond({age:UInt64}) GROUP BY shard
SETTINGS skip_unavailable_shards = 1
"""
_SHARDS = (
    "SELECT DISTINCT shardNum() - 1 AS shard FROM spans_v2 WHERE arrived = fromUnixTimestamp64Nano({arrived:Int64})"
)


def are_spans_stored(signal: OtlpSignal, store: Store, data: memoryview, frames: Sequence[Frame]) -> bool:
    """Return whether ClickHouse has the spans of a log segment.

    Always returns False for metrics, which may be stored twice. Looks for the first and last span of up to 500
    requests, on the day that most of these spans belong to. Raises StoreError.
    """
    if signal.is_idempotent:
        return False
    days: defaultdict[int, dict[tuple[str, str, str], int]] = defaultdict(dict)
    for frame in frames[:: len(frames) // _MAX_FRAMES + 1]:
        for span in _first_and_last_span(bytes(data[frame.body : frame.end])):
            time = _stored_time(frame, span)
            days[time // _DAY][frame.tenant, span.trace_id.hex(), span.span_id.hex()] = time
    if not days:
        return False
    times = max(days.values(), key=len)
    tenants, traces, spans = map(list, zip(*times, strict=True))
    ids = {"tenants": tenants, "traces": traces, "spans": spans}
    parameters = {**ids, "first": min(times.values()), "last": max(times.values())}
    return bool(store.rows(_COUNT, parameters)[0]["count"] == len(times))


def may_have_forgotten(store: Store, age: float, shards: Collection[int] | None) -> bool:
    """Return whether so much was stored within `age` seconds that older tokens may be gone. Raises StoreError.

    shards: the numbers of those to check, or None for all. A shard that is down stores nothing.
    """
    if store.is_embedded or age < _SAFE_SECONDS:
        return False
    rows = store.rows(_LATER_PARTS, {"age": int(age) + 1})
    return any(row["parts"] >= _MAX_SAFE_PARTS for row in rows if shards is None or row["shard"] - 1 in shards)


def have_shards_spans(store: Store, frames: Sequence[Frame], shards: Collection[int]) -> bool:
    """Return whether one of some shards of a cluster has spans of a log segment. Raises StoreError."""
    wait_for_table(store, "spans_v2")
    return any(row["shard"] in shards for row in store.rows(_SHARDS, {"arrived": frames[0].received_at}))


def _first_and_last_span(body: bytes) -> list[Span]:
    """Return the first and last span with valid ids of an OTLP request."""
    try:
        request = ExportTraceServiceRequest.FromString(body)
    except DecodeError:
        return []
    spans = [
        span
        for resource_spans in request.resource_spans
        for scope_spans in resource_spans.scope_spans
        for span in scope_spans.spans
        if has_valid_ids(span)
    ]
    return [spans[0], spans[-1]] if spans else []


def _stored_time(frame: Frame, span: Span) -> int:
    """Return a span's start time, or the arrival time if that is implausible, as the views in ClickHouse do."""
    start = span.start_time_unix_nano
    is_trusted = frame.received_at - TRUSTED_PAST <= start <= frame.received_at + TRUSTED_FUTURE
    return start if is_trusted else frame.received_at
