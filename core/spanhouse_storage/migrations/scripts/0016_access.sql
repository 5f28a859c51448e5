CREATE TABLE IF NOT EXISTS access_users
(
    name String,
    property String,
    value String,
    version Int64
)
ENGINE = ReplacingMergeTree(version)
ORDER BY (name, property)
SETTINGS index_granularity = 1024, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS access_tokens
(
    hash String,
    kind SimpleAggregateFunction(max, String),
    name SimpleAggregateFunction(max, String),
    grants SimpleAggregateFunction(max, String),
    subject SimpleAggregateFunction(max, String),
    groups SimpleAggregateFunction(max, String),
    password_version SimpleAggregateFunction(max, Int64),
    created_by SimpleAggregateFunction(max, String),
    created_at SimpleAggregateFunction(max, Int64),
    expires_at SimpleAggregateFunction(max, Int64),
    last_used SimpleAggregateFunction(max, Int64),
    revoked_at SimpleAggregateFunction(max, Int64)
)
ENGINE = AggregatingMergeTree
ORDER BY hash
TTL toDateTime(intDiv(expires_at, 1000)) + INTERVAL 30 DAY
SETTINGS index_granularity = 1024, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS audit_log
(
    chain String,
    number Int64 CODEC(Delta, ZSTD(1)),
    at Int64 CODEC(Delta, ZSTD(1)),
    actor String,
    method String,
    address String,
    action String,
    tenant String,
    target String,
    outcome String,
    count Int64,
    previous_at Int64 CODEC(Delta, ZSTD(1)),
    previous_hash String,
    hash String
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(toDateTime(intDiv(at, 1000), 'UTC'))
ORDER BY (chain, number)
SETTINGS index_granularity = 1024, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
