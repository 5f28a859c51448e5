ALTER TABLE call_halves
    ADD COLUMN IF NOT EXISTS operation Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5),
    ADD COLUMN IF NOT EXISTS related UInt64 CODEC(ZSTD(1));

CREATE TABLE IF NOT EXISTS database_names
(
    tenant LowCardinality(String),
    name String,
    day Date
)
ENGINE = ReplacingMergeTree(day)
ORDER BY (tenant, name)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
