-- Traces that stay for `retention_important`.

-- Copies of the traces that stay for `retention_important`. Only requests for a trace by its id read them.
-- Imported spans that are too old for `spans_v2` are only here, and have their arrival as `ts`.

-- The columns of `spans_v2`, in the same order, and `is_pinned`, which exempts a row from the retention.
-- Concurrent copies can store a row twice, so queries remove duplicates.
CREATE TABLE important_spans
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
    class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    workload LowCardinality(String),
    entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    client_error UInt16 CODEC(ZSTD(1)),
    request LowCardinality(String),
    seeks UInt16 CODEC(ZSTD(1)),
    counting UInt32 CODEC(ZSTD(1)),
    is_pinned UInt8,
    INDEX traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, trace_id)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 0, non_replicated_deduplication_window = 1000,
    min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- The same for `logs`.
CREATE TABLE important_logs
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    position UInt32 CODEC(Delta, ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(ZSTD(1)),
    service LowCardinality(String),
    resource_id UInt64 CODEC(ZSTD(1)),
    scope_name LowCardinality(String),
    scope_version LowCardinality(String),
    scope_attributes Map(LowCardinality(String), String),
    scope_attribute_types LowCardinality(String),
    severity UInt8 CODEC(ZSTD(1)),
    severity_text LowCardinality(String),
    event_name LowCardinality(String),
    body String CODEC(ZSTD(1)),
    shape UInt64 CODEC(ZSTD(1)),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_types LowCardinality(String),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    clock_offset Int64 CODEC(ZSTD(1)),
    marks UInt8 CODEC(ZSTD(1)),
    message_key LowCardinality(String),
    level_key LowCardinality(String),
    first_member UInt16 CODEC(ZSTD(1)),
    layout String CODEC(ZSTD(1)),
    is_pinned UInt8,
    INDEX traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, trace_id)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 0, non_replicated_deduplication_window = 1000,
    min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- Why a trace is kept. A row has no text from spans, and has no effect once the trace is deleted from `important_spans`.
--   reason    pinned, incident, error, failed or slow
--   ts        the time of the span or log record for which the trace was selected, or else of its first span
--   subject   hash of the operation or group of exceptions for which it was selected
--   duration  of that span. spans: the size of the trace at that time
--   changed   nanoseconds since 1970. user: who pinned the trace. is_removed: the pin was removed
-- The index `reasons` finds the few pins and examples of incidents, which get late spans at any age. Without the index
-- `traces`, here and in the copies, the search for each trace would read a granule of every day.
CREATE TABLE important_traces
(
    tenant LowCardinality(String),
    trace_id FixedString(16),
    reason LowCardinality(String),
    ts DateTime64(9, 'UTC'),
    subject UInt64,
    duration UInt64,
    spans UInt64,
    changed UInt64,
    user String,
    is_removed Bool,
    INDEX reasons reason TYPE set(0) GRANULARITY 1,
    INDEX traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1
)
ENGINE = ReplacingMergeTree(changed)
PARTITION BY toDate(ts)
ORDER BY (tenant, trace_id, reason, ts)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 0, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';

-- size: the number of spans and log records that a minute had when its traces were selected and copied.
CREATE TABLE important_progress
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    size UInt64,
    changed UInt64
)
ENGINE = ReplacingMergeTree(changed)
PARTITION BY toDate(minute)
ORDER BY (tenant, minute)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 1, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';
