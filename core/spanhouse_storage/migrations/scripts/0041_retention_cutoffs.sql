CREATE TABLE IF NOT EXISTS retention_cutoffs
(
    period String,
    cutoff DateTime('UTC')
)
ENGINE = ReplacingMergeTree
ORDER BY (period, cutoff)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
