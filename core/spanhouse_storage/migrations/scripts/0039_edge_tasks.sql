CREATE TABLE IF NOT EXISTS edge_tasks
(
    kind LowCardinality(String),
    id UInt64,
    collector LowCardinality(String),
    tenant LowCardinality(String),
    task String CODEC(ZSTD(1)),
    result String CODEC(ZSTD(1)),
    at DateTime64(3, 'UTC') DEFAULT now64(3)
)
ENGINE = MergeTree
PARTITION BY toStartOfHour(at)
ORDER BY (kind, id)
TTL toDateTime(at) + INTERVAL 1 HOUR
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
