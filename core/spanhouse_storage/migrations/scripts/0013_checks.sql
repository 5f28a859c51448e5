CREATE TABLE IF NOT EXISTS check_definitions
(
    tenant LowCardinality(String),
    name String,
    version UInt64,
    definition String
)
ENGINE = ReplacingMergeTree(version)
ORDER BY (tenant, name)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
