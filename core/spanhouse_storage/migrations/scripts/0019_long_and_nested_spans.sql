CREATE TABLE IF NOT EXISTS long_spans
(
    tenant LowCardinality(String),
    start_minute DateTime('UTC'),
    minute DateTime('UTC')
)
ENGINE = ReplacingMergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, start_minute)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
