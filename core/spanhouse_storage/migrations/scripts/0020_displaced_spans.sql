CREATE TABLE IF NOT EXISTS displaced_spans
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    spans UInt32,
    arrived DateTime64(3, 'UTC') DEFAULT now64(3),
    INDEX arrivals arrived TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, arrived)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

ALTER TABLE long_spans ADD COLUMN IF NOT EXISTS stored DateTime64(3, 'UTC') DEFAULT now64(3);
ALTER TABLE long_spans ADD INDEX IF NOT EXISTS times stored TYPE minmax GRANULARITY 1;
