CREATE TABLE IF NOT EXISTS deletions
(
    at Int64
)
ENGINE = MergeTree
ORDER BY at
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS deletion_references
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    day Date,
    hash UInt64
)
ENGINE = MergeTree
ORDER BY (tenant, kind, day)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
