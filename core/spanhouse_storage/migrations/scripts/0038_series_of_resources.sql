ALTER TABLE metric_limits ADD COLUMN IF NOT EXISTS services Array(String);
ALTER TABLE metric_series ADD COLUMN IF NOT EXISTS last_point SimpleAggregateFunction(max, DateTime64(3, 'UTC')) DEFAULT last_seen + toIntervalHour(1);

CREATE TABLE IF NOT EXISTS metric_identities
(
    tenant LowCardinality(String),
    family String,
    type LowCardinality(String),
    keys String,
    learned DateTime('UTC') DEFAULT now()
)
ENGINE = ReplacingMergeTree(learned)
ORDER BY (tenant, family, type, keys)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
