-- The services that answered calls to an address, by client and day. The rollup of the service map writes them, and
-- queries assign calls without a server span to these services (docs/service-map.md).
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

-- The namespace whose service has a plain name. Of the claims that were renewed recently, the earliest is valid.
-- Collectors store equal names of other namespaces as namespace/name (docs/sending-data.md). since: unix milliseconds.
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
