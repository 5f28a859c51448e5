CREATE TABLE IF NOT EXISTS rollups_sent
(
    tenant String,
    batch UInt64,
    writer String,
    sender String,
    source String,
    minute DateTime('UTC'),
    revision UInt32,
    inputs UInt64,
    places String,
    checked Int64,
    body String,
    INDEX batches batch TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY intDiv(batch, 5000)
ORDER BY (tenant, minute, source, revision)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS rollups_accepted
(
    tenant String,
    batch UInt64
)
ENGINE = ReplacingMergeTree(batch)
ORDER BY tenant
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
