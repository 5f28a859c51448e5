CREATE TABLE IF NOT EXISTS leases
(
    name LowCardinality(String),
    epoch UInt64 CODEC(Delta, ZSTD(1)),
    holder String,
    claim UInt64,
    announced UInt32,
    note String,
    is_released Bool,
    at DateTime64(3, 'UTC') DEFAULT now64(3) CODEC(Delta, ZSTD(1))
)
ENGINE = MergeTree
ORDER BY (name, epoch)
SETTINGS index_granularity = 1024, non_replicated_deduplication_window = 10000, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS alert_changes
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    key String,
    body String,
    at Int64 CODEC(Delta, ZSTD(1)),
    expires_at Int64,
    version Int64 CODEC(Delta, ZSTD(1)),
    batch UInt64,
    epoch UInt64 CODEC(Delta, ZSTD(1)),
    is_confirmed Bool,
    retired DateTime('UTC') DEFAULT 3900000000,
    INDEX epochs epoch TYPE minmax GRANULARITY 1,
    INDEX retirements retired TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(toDateTime(intDiv(at, 1000), 'UTC'))
ORDER BY (tenant, kind, at)
SETTINGS index_granularity = 1024, materialize_ttl_recalculate_only = 1, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS alert_acts AS alert_changes;
