-- Tables for the blocks of spanhouse-native (docs/adr/0021). Collectors without that module, and those of earlier versions, still
-- write `spans` and `call_halves` through the views. Queries read both, spans through `all_spans`.

-- One row a span, with the columns of `spans` (0001_traces.sql). ADR 2 explains the order.
-- arrived: the arrival of the first request in the span's log segment. It identifies the segment.
-- sides: the roles of the span in calls. 1: it calls its children. 2: its parent may call it. 4: it receives or sends the messages
-- of the spans that it links to. 8: its call is a retry. operation, peer_type and peer are as in `call_halves`.
CREATE TABLE IF NOT EXISTS spans_v2
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(NONE),
    parent_span_id FixedString(8) CODEC(ZSTD(1)),
    service LowCardinality(String),
    name LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    duration UInt64 CODEC(T64, ZSTD(1)),
    status Enum8('unset' = 0, 'ok' = 1, 'error' = 2),
    status_message String CODEC(ZSTD(1)),
    resource_id UInt64 CODEC(ZSTD(1)),
    scope_name LowCardinality(String),
    scope_version LowCardinality(String),
    scope_attributes Map(LowCardinality(String), String),
    scope_attribute_types LowCardinality(String),
    scope_schema_url LowCardinality(String),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_types LowCardinality(String),
    events Array(Tuple(time UInt64, name LowCardinality(String), attributes Map(LowCardinality(String), String), attribute_types LowCardinality(String), dropped_attributes UInt32)) CODEC(ZSTD(1)),
    links Array(Tuple(trace_id String, span_id String, trace_state String, attributes Map(LowCardinality(String), String), attribute_types LowCardinality(String), dropped_attributes UInt32, flags UInt32)) CODEC(ZSTD(1)),
    trace_state LowCardinality(String),
    adjusted_count Float64 DEFAULT 1 CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    dropped_events UInt32 CODEC(ZSTD(1)),
    dropped_links UInt32 CODEC(ZSTD(1)),
    clock_offset Int64 CODEC(ZSTD(1)),
    marks UInt8 CODEC(ZSTD(1)),
    http_status LowCardinality(String),
    sides UInt8 CODEC(ZSTD(1)),
    operation Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5),
    peer_type Enum8('none' = 0, 'service' = 1, 'database' = 2, 'messaging' = 3, 'external' = 4),
    peer LowCardinality(String),
    INDEX segments arrived TYPE minmax GRANULARITY 1,
    INDEX attribute_values mapValues(attributes) TYPE bloom_filter(0.01) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, toStartOfInterval(ts, INTERVAL 10 SECOND), trace_id)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', vertical_merge_algorithm_min_rows_to_activate = 1, vertical_merge_algorithm_min_columns_to_activate = 1, merge_selector_base = 10;

CREATE TABLE IF NOT EXISTS all_spans AS spans_v2 ENGINE = Merge(currentDatabase(), '^spans(_v2)?$');

-- One row for each tenant and minute of a segment, inserted after its spans. It says how many spans a replica must have of this
-- segment, and how many of them have `sides`. stored: the clock of the database at the insert.
CREATE TABLE IF NOT EXISTS arrivals
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    arrived DateTime64(9, 'UTC'),
    spans UInt32,
    call_spans UInt32,
    stored DateTime64(3, 'UTC') DEFAULT now64(3),
    INDEX times stored TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, arrived)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- A segment has few minutes, so adding them up would save few rows for a third of the insert's time. Merges and queries add them up.
ALTER TABLE red_1h_mv MODIFY QUERY
SELECT tenant, toStartOfHour(minute, 'UTC')::DateTime('UTC') AS hour, service, operation, kind, entry, spans, truncated, requests, errors, duration_sum, duration_min, duration_max, buckets, first_seen, last_seen
FROM red_1m;

ALTER TABLE red_1d_mv MODIFY QUERY
SELECT tenant, toStartOfDay(hour, 'UTC')::DateTime('UTC') AS day, service, operation, kind, entry, spans, truncated, requests, errors, duration_sum, duration_min, duration_max, buckets, first_seen, last_seen
FROM red_1h;

-- Blocks of metrics leave this time to the clock of the database, with which rollups compare it.
ALTER TABLE metric_arrivals MODIFY COLUMN arrived DEFAULT now64(3, 'UTC');

-- The view of 0005_exporter_views.sql, for the spans of both tables. Row policies that were created before `spans_v2` existed
-- still restrict it, through `resources`.
CREATE OR REPLACE VIEW otel_traces AS
SELECT
    s.ts AS Timestamp,
    lower(hex(s.trace_id)) AS TraceId,
    lower(hex(s.span_id)) AS SpanId,
    if(s.parent_span_id = toFixedString('', 8), '', lower(hex(s.parent_span_id))) AS ParentSpanId,
    s.trace_state::String AS TraceState,
    s.name AS SpanName,
    initcap(s.kind::String)::LowCardinality(String) AS SpanKind,
    s.service AS ServiceName,
    r.attributes::Map(LowCardinality(String), String) AS ResourceAttributes,
    s.scope_name::String AS ScopeName,
    s.scope_version::String AS ScopeVersion,
    s.attributes AS SpanAttributes,
    s.duration AS Duration,
    initcap(s.status::String)::LowCardinality(String) AS StatusCode,
    s.status_message AS StatusMessage,
    arrayMap(e -> (fromUnixTimestamp64Nano(e.time::Int64, 'UTC'), e.name, e.attributes), s.events)::Array(Tuple(Timestamp DateTime64(9, 'UTC'), Name LowCardinality(String), Attributes Map(LowCardinality(String), String))) AS Events,
    arrayMap(l -> (lower(hex(l.trace_id)), lower(hex(l.span_id)), l.trace_state, l.attributes), s.links)::Array(Tuple(TraceId String, SpanId String, TraceState String, Attributes Map(LowCardinality(String), String))) AS Links,
    s.tenant AS Tenant
FROM all_spans AS s
LEFT ANY JOIN (SELECT tenant, id, any(attributes) AS attributes FROM resources GROUP BY tenant, id) AS r ON s.tenant = r.tenant AND s.resource_id = r.id
WHERE s.tenant != '_spanhouse' AND s.tenant IN (SELECT tenant FROM resources);
