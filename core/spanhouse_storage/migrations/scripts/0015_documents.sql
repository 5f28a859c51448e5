CREATE TABLE IF NOT EXISTS documents
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    id String,
    revision UInt64,
    writer String,
    updated UInt64,
    content String
)
ENGINE = ReplacingMergeTree(revision)
ORDER BY (tenant, kind, id)
SETTINGS index_granularity_bytes = 1048576, non_replicated_deduplication_window = 1000, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
