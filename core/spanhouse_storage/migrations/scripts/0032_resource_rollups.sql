CREATE TABLE IF NOT EXISTS resource_edges_1m
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    version UInt64,
    client LowCardinality(String),
    client_type LowCardinality(String),
    server LowCardinality(String),
    server_type LowCardinality(String),
    connection LowCardinality(String),
    stored UInt64,
    calls Float64,
    errors Float64,
    retries Float64,
    client_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    server_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    gap_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    slowest Tuple(duration UInt64, trace_id FixedString(16)),
    failed Tuple(duration UInt64, trace_id FixedString(16)),
    typical Tuple(duration UInt64, trace_id FixedString(16)),
    named Float64,
    found Float64,
    missing UInt64,
    announced UInt32
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, client, server, connection, client_type, server_type)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS resource_requests_1m
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    version UInt64,
    service LowCardinality(String),
    resource_id UInt64,
    spans UInt64,
    latest DateTime64(9, 'UTC'),
    stored UInt64,
    requests Float64,
    errors Float64,
    smallest UInt64,
    largest UInt64,
    buckets Map(Int16, Float64)
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, resource_id, service)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
