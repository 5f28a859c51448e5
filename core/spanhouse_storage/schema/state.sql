-- What users have saved, and the state of processes.

-- One row for each epoch of a lease (see `Lease`). The table has no partitions, because ClickHouse compares deduplication tokens
-- within a partition, and no TTL, because the latest epoch must never disappear.
CREATE TABLE leases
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
SETTINGS index_granularity = 1024, non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800;

-- Versions of the records that the leader of alerting commits: alerts, incidents, notifications and others. Times are unix milliseconds.
--   batch         identifies the insert. A row is valid if its batch is the `claim` of an epoch of the lease `alerting`
--   is_confirmed  the row is known to be valid, so it does not need its row in `leases` any more
--   version       of the rows with the same tenant, kind and key in both tables, the one with the greatest (version, batch) is current
--   retired       when the row was found to be superseded or expired, otherwise the default. The retention counts from this time,
--                 so current rows are never deleted, and its index lets a process load them without reading the history
CREATE TABLE alert_changes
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
SETTINGS index_granularity = 1024, materialize_ttl_recalculate_only = 1, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- Versions of the records that any process writes: silences, acknowledgements, rule groups and alerts of other programs. They have the
-- epoch 0 and are confirmed from the start.
CREATE TABLE alert_acts AS alert_changes;

-- Versions of the checks that users create through the API. Of the rows with the same tenant and name, the one with the greatest
-- version is current.
--   definition  JSON; empty if the check was deleted
CREATE TABLE check_definitions
(
    tenant LowCardinality(String),
    name String,
    version UInt64,
    definition String
)
ENGINE = ReplacingMergeTree(version)
ORDER BY (tenant, name)
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- Histograms for the next tier, which are stored before they are sent (docs/reference/regions.md). The revisions of a source and a minute
-- add up to what the next tier has of that minute.
--   batch    number of the insert. It is also its deduplication token, so of two leaders only one stores the next batch
--   writer   random id of the insert
--   minute   its end
--   inputs   number of points or spans that this revision and the earlier ones cover
--   places   JSON: the group under which each zone was sent in this minute
--   checked  time before which all data that arrived is covered by earlier batches
--   body     OTLP request with the difference to the earlier revisions; may be empty
CREATE TABLE rollups_sent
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
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800;

-- The batch of `rollups_sent` up to which the next tier has accepted all.
CREATE TABLE rollups_accepted
(
    tenant String,
    batch UInt64
)
ENGINE = ReplacingMergeTree(batch)
ORDER BY tenant
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- Dashboards and saved views. Of the rows with the same tenant, kind and id, the one with the greatest revision is current.
--   revision  1, 2, 3 and so on. It is part of the deduplication token, so of two concurrent writers only one stores the next
--   writer    random id of the insert
--   updated   nanoseconds since 1970
--   content   JSON; empty if the document was deleted
CREATE TABLE documents
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    id String,
    revision UInt64,
    writer String,
    updated UInt64,
    content String
)
ENGINE = ReplacingMergeTree(revision)
ORDER BY (tenant, kind, id)
SETTINGS index_granularity_bytes = 1048576, non_replicated_deduplication_window = 1000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800;

-- The properties of users: state, roles and the hash of the password. Each has a row of its own, so that a new password cannot undo a
-- concurrent change of the state. Of the rows with the same name and property, the one with the greatest version is current.
CREATE TABLE access_users
(
    name String,
    property String,
    value String,
    version Int64
)
ENGINE = ReplacingMergeTree(version)
ORDER BY (name, property)
SETTINGS index_granularity = 1024, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';

-- API tokens, sessions and invitations, by the SHA-256 hash of their secret. Times are unix milliseconds. Each column keeps its maximum,
-- so no later or concurrent row can undo a revocation.
CREATE TABLE access_tokens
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
SETTINGS index_granularity = 1024, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';

-- One row for each event. The hash of a row covers its other columns, among them the hash of the previous row of its chain.
CREATE TABLE audit_log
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
SETTINGS index_granularity = 1024, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';

-- The times before which max_data_size has deleted spans and logs. A row is written before the deletion, and again
-- after it, so that the next process finishes one that was interrupted.
CREATE TABLE size_cutoffs
(
    cutoff DateTime('UTC'),
    is_finished Bool,
    at DateTime64(6, 'UTC') DEFAULT now64(6)
)
ENGINE = ReplacingMergeTree(at)
ORDER BY cutoff
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- One row each time that `spanhouse delete` has removed data. Processes that share a server then stop using their cached results.
CREATE TABLE deletions
(
    at Int64
)
ENGINE = MergeTree
ORDER BY at
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- What a deletion still has to check in other tables. It is written before spans or log records are deleted, so that the next
-- deletion can complete an interrupted one. kind: a trace on a day, a resource, or the key of an attribute. hash: of its id or key.
CREATE TABLE deletion_references
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    day Date,
    hash UInt64
)
ENGINE = MergeTree
ORDER BY (tenant, kind, day)
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- The times before which a period of retention had deleted data when it was raised. period: an attribute of `Retention`.
CREATE TABLE retention_cutoffs
(
    period String,
    cutoff DateTime('UTC')
)
ENGINE = ReplacingMergeTree
ORDER BY (period, cutoff)
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
