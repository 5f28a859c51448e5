CREATE TABLE IF NOT EXISTS service_addresses
(
    tenant LowCardinality(String),
    address String,
    client LowCardinality(String),
    service LowCardinality(String),
    day Date,
    is_messaging Bool
)
ENGINE = ReplacingMergeTree
ORDER BY (tenant, address, day, client, service, is_messaging)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS service_claims
(
    tenant LowCardinality(String),
    name String,
    namespace String,
    since Int64,
    renewed DateTime('UTC')
)
ENGINE = ReplacingMergeTree(renewed)
ORDER BY (tenant, name, namespace, since)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
