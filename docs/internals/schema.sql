-- The schema of version 42, as a new database on one server has it. `make schema-file` generates this file.
-- It is for reading: the migrations in core/spanhouse_storage/schema/ create the schema, and explain the columns.
-- The settings of tables are left out. architecture.md says what the tables contain.
--
-- Shards:    which shard of a cluster has a row.
-- Retention: the period of `Retention` after which a row expires, and the time from which it counts.
-- View:      a materialized view that fills the table, with the last migration that defines its query.

-- Shards: every server has all rows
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
TTL toDateTime(intDiv(expires_at, 1000)) + toIntervalDay(30);

-- Shards: every server has all rows
CREATE TABLE access_users
(
    name String,
    property String,
    value String,
    version Int64
)
ENGINE = ReplacingMergeTree(version)
ORDER BY (name, property);

-- Shards: every server has all rows
-- Retention: alerts, from retired
CREATE TABLE alert_acts
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    key String,
    body String,
    at Int64 CODEC(Delta(8), ZSTD(1)),
    expires_at Int64,
    version Int64 CODEC(Delta(8), ZSTD(1)),
    batch UInt64,
    epoch UInt64 CODEC(Delta(8), ZSTD(1)),
    is_confirmed Bool,
    retired DateTime('UTC') DEFAULT 3900000000,
    INDEX epochs epoch TYPE minmax GRANULARITY 1,
    INDEX retirements retired TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(toDateTime(intDiv(at, 1000), 'UTC'))
ORDER BY (tenant, kind, at);

-- Shards: every server has all rows
-- Retention: alerts, from retired
CREATE TABLE alert_changes
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    key String,
    body String,
    at Int64 CODEC(Delta(8), ZSTD(1)),
    expires_at Int64,
    version Int64 CODEC(Delta(8), ZSTD(1)),
    batch UInt64,
    epoch UInt64 CODEC(Delta(8), ZSTD(1)),
    is_confirmed Bool,
    retired DateTime('UTC') DEFAULT 3900000000,
    INDEX epochs epoch TYPE minmax GRANULARITY 1,
    INDEX retirements retired TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(toDateTime(intDiv(at, 1000), 'UTC'))
ORDER BY (tenant, kind, at);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: spans, from minute
CREATE TABLE arrivals
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    arrived DateTime64(9, 'UTC'),
    spans UInt32,
    call_spans UInt32,
    stored DateTime64(3, 'UTC') DEFAULT now64(3),
    INDEX times stored TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, arrived);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: spans_and_logs, from last_seen
-- View: attribute_keys_mv from spans (0007_attribute_keys.sql)
-- View: log_attribute_keys_mv from logs_in (0030_log_lines.sql)
CREATE TABLE attribute_keys
(
    tenant LowCardinality(String),
    scope LowCardinality(String),
    key String,
    is_nested SimpleAggregateFunction(max, UInt8),
    last_seen SimpleAggregateFunction(max, DateTime('UTC'))
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, key, scope);

-- Shards: every server has all rows
-- Retention: audit, from toDateTime(intDiv(at, 1000))
CREATE TABLE audit_log
(
    chain String,
    number Int64 CODEC(Delta(8), ZSTD(1)),
    at Int64 CODEC(Delta(8), ZSTD(1)),
    actor String,
    method String,
    address String,
    action String,
    tenant String,
    target String,
    outcome String,
    count Int64,
    previous_at Int64 CODEC(Delta(8), ZSTD(1)),
    previous_hash String,
    hash String
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(toDateTime(intDiv(at, 1000), 'UTC'))
ORDER BY (chain, number);

-- Shards: by trace id
-- Retention: spans, from minute
-- View: call_links_mv from spans (0028_message_batches.sql)
-- View: callees_mv from spans (0028_message_batches.sql)
-- View: callers_mv from spans (0027_model_calls.sql)
CREATE TABLE call_halves
(
    tenant LowCardinality(String),
    side Enum8('caller' = 1, 'callee' = 2, 'link' = 3),
    minute DateTime('UTC'),
    key UInt64 CODEC(NONE),
    ts DateTime64(9, 'UTC') CODEC(Delta(8), ZSTD(1)),
    service LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    duration UInt64 CODEC(T64, ZSTD(1)),
    error Bool,
    root Bool,
    retry Bool,
    peer_type Enum8('none' = 0, 'service' = 1, 'database' = 2, 'messaging' = 3, 'external' = 4),
    peer LowCardinality(String),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    resource_id UInt64 CODEC(ZSTD(1)),
    adjusted_count Float64 CODEC(ZSTD(1)),
    arrived DateTime64(3, 'UTC') DEFAULT now64(3) CODEC(Delta(8), ZSTD(1)),
    operation Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5),
    related UInt64 CODEC(ZSTD(1)),
    is_batch Bool,
    INDEX arrivals arrived TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, side, minute, trace_id);

-- Shards: every server has all rows
CREATE TABLE check_definitions
(
    tenant LowCardinality(String),
    name String,
    version UInt64,
    definition String
)
ENGINE = ReplacingMergeTree(version)
ORDER BY (tenant, name);

-- Shards: every server has all rows
-- Retention: days, from toDateTime(day, 'UTC')
-- View: database_names_mv from service_edges_1m (0009_call_conventions.sql)
CREATE TABLE database_names
(
    tenant LowCardinality(String),
    name String,
    day Date
)
ENGINE = ReplacingMergeTree(day)
ORDER BY (tenant, name);

-- Shards: every server has all rows
CREATE TABLE deletion_references
(
    tenant LowCardinality(String),
    kind LowCardinality(String),
    day Date,
    hash UInt64
)
ENGINE = MergeTree
ORDER BY (tenant, kind, day);

-- Shards: every server has all rows
CREATE TABLE deletions
(
    at Int64
)
ENGINE = MergeTree
ORDER BY at;

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: spans, from minute
-- View: displaced_spans_mv from spans (0020_displaced_spans.sql)
CREATE TABLE displaced_spans
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    spans UInt32,
    arrived DateTime64(3, 'UTC') DEFAULT now64(3),
    INDEX arrivals arrived TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, arrived);

-- Shards: every server has all rows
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
ORDER BY (tenant, kind, id);

-- Shards: every server has all rows
-- Retention: days, from day
CREATE TABLE edge_days
(
    tenant LowCardinality(String),
    day DateTime('UTC'),
    stamp UInt64,
    version UInt64,
    is_copy Bool
)
ENGINE = MergeTree
PARTITION BY toYear(day)
ORDER BY (tenant, day);

-- Shards: every server has all rows
-- Retention: hours, from hour
CREATE TABLE edge_hours
(
    tenant LowCardinality(String),
    hour DateTime('UTC'),
    stamp UInt64,
    version UInt64,
    is_copy Bool
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(hour)
ORDER BY (tenant, hour);

-- Shards: every server has all rows
-- Retention: minutes, from minute
CREATE TABLE edge_minutes
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    version UInt64,
    is_copy Bool
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(minute)
ORDER BY (tenant, minute);

-- Shards: every server has all rows
CREATE TABLE edge_progress
(
    id UInt8,
    watermark DateTime64(3, 'UTC'),
    settled DateTime('UTC'),
    version UInt64,
    counted_since Int64,
    counted_spans Int64
)
ENGINE = ReplacingMergeTree(version)
ORDER BY id;

-- Shards: every server has all rows
CREATE TABLE edge_tasks
(
    kind LowCardinality(String),
    id UInt64,
    collector LowCardinality(String),
    tenant LowCardinality(String),
    task String CODEC(ZSTD(1)),
    result String CODEC(ZSTD(1)),
    at DateTime64(3, 'UTC') DEFAULT now64(3)
)
ENGINE = MergeTree
PARTITION BY toStartOfHour(at)
ORDER BY (kind, id)
TTL toDateTime(at) + toIntervalHour(1);

-- Shards: by trace id
-- Retention: important, from toDateTime(ts)
CREATE TABLE important_logs
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    position UInt32 CODEC(Delta(4), ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta(8), ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(ZSTD(1)),
    service LowCardinality(String),
    resource_id UInt64 CODEC(ZSTD(1)),
    scope_name LowCardinality(String),
    scope_version LowCardinality(String),
    scope_attributes Map(LowCardinality(String), String),
    scope_attribute_types LowCardinality(String),
    severity UInt8 CODEC(ZSTD(1)),
    severity_text LowCardinality(String),
    event_name LowCardinality(String),
    body String CODEC(ZSTD(1)),
    shape UInt64 CODEC(ZSTD(1)),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_types LowCardinality(String),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    clock_offset Int64 CODEC(ZSTD(1)),
    marks UInt8 CODEC(ZSTD(1)),
    message_key LowCardinality(String),
    level_key LowCardinality(String),
    first_member UInt16 CODEC(ZSTD(1)),
    layout String CODEC(ZSTD(1)),
    INDEX traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, trace_id);

-- Shards: every server has all rows
-- Retention: spans, from minute
CREATE TABLE important_progress
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    size UInt64,
    changed UInt64
)
ENGINE = ReplacingMergeTree(changed)
PARTITION BY toDate(minute)
ORDER BY (tenant, minute);

-- Shards: by trace id
-- Retention: important, from toDateTime(ts)
CREATE TABLE important_spans
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta(8), ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(NONE),
    parent_span_id FixedString(8) CODEC(ZSTD(1)),
    service LowCardinality(String),
    name LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    duration UInt64 CODEC(T64, ZSTD(1)),
    status Enum8('unset' = 0, 'ok' = 1, 'error' = 2),
    status_message String CODEC(ZSTD(1)),
    resource_id UInt64 CODEC(ZSTD(1)),
    scope_name LowCardinality(String),
    scope_version LowCardinality(String),
    scope_attributes Map(LowCardinality(String), String),
    scope_attribute_types LowCardinality(String),
    scope_schema_url LowCardinality(String),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_types LowCardinality(String),
    events Array(Tuple(
        time UInt64,
        name LowCardinality(String),
        attributes Map(LowCardinality(String), String),
        attribute_types LowCardinality(String),
        dropped_attributes UInt32)) CODEC(ZSTD(1)),
    links Array(Tuple(
        trace_id String,
        span_id String,
        trace_state String,
        attributes Map(LowCardinality(String), String),
        attribute_types LowCardinality(String),
        dropped_attributes UInt32,
        flags UInt32)) CODEC(ZSTD(1)),
    trace_state LowCardinality(String),
    adjusted_count Float64 DEFAULT 1 CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    dropped_events UInt32 CODEC(ZSTD(1)),
    dropped_links UInt32 CODEC(ZSTD(1)),
    clock_offset Int64 CODEC(ZSTD(1)),
    marks UInt8 CODEC(ZSTD(1)),
    http_status LowCardinality(String),
    sides UInt8 CODEC(ZSTD(1)),
    operation Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5),
    peer_type Enum8('none' = 0, 'service' = 1, 'database' = 2, 'messaging' = 3, 'external' = 4),
    peer LowCardinality(String),
    class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    workload LowCardinality(String),
    entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    INDEX traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, trace_id);

-- Shards: by trace id
-- Retention: important, from toDateTime(ts)
CREATE TABLE important_traces
(
    tenant LowCardinality(String),
    trace_id FixedString(16),
    reason LowCardinality(String),
    ts DateTime64(9, 'UTC'),
    subject UInt64,
    duration UInt64,
    spans UInt64,
    changed UInt64,
    user String,
    is_removed Bool,
    INDEX reasons reason TYPE set(0) GRANULARITY 1,
    INDEX traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1
)
ENGINE = ReplacingMergeTree(changed)
PARTITION BY toDate(ts)
ORDER BY (tenant, trace_id, reason, ts);

-- Shards: every server has all rows
CREATE TABLE leases
(
    name LowCardinality(String),
    epoch UInt64 CODEC(Delta(8), ZSTD(1)),
    holder String,
    claim UInt64,
    announced UInt32,
    note String,
    is_released Bool,
    at DateTime64(3, 'UTC') DEFAULT now64(3) CODEC(Delta(8), ZSTD(1))
)
ENGINE = MergeTree
ORDER BY (name, epoch);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: logs, from minute
-- View: log_arrivals_mv from logs_in (0023_logs.sql)
CREATE TABLE log_arrivals
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    arrived DateTime64(9, 'UTC'),
    records UInt32,
    stored DateTime64(3, 'UTC') DEFAULT now64(3),
    INDEX times stored TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, arrived);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: minutes, from minute
-- View: log_counts_1m_mv from logs_in (0023_logs.sql)
CREATE TABLE log_counts_1m
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    service LowCardinality(String),
    severity UInt8,
    records SimpleAggregateFunction(sum, UInt64),
    bytes SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toYYYYMM(minute)
ORDER BY (tenant, toStartOfHour(minute), service, severity, minute);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: logs_and_important, from toDateTime(last_seen)
-- View: log_resources_mv from otlp_logs_in (0023_logs.sql)
CREATE TABLE log_resources
(
    tenant LowCardinality(String),
    id UInt64,
    service SimpleAggregateFunction(any, String),
    attributes SimpleAggregateFunction(any, Map(String, String)),
    attribute_types SimpleAggregateFunction(any, String),
    dropped_attributes SimpleAggregateFunction(any, UInt32),
    schema_url SimpleAggregateFunction(any, String),
    first_seen SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_seen SimpleAggregateFunction(max, DateTime64(3, 'UTC')),
    INDEX times last_seen TYPE minmax GRANULARITY 1
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, id);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: logs, from hour
CREATE TABLE log_words
(
    tenant LowCardinality(String),
    hour DateTime('UTC'),
    word String,
    service LowCardinality(String),
    minutes SimpleAggregateFunction(groupBitOr, UInt64),
    records SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toDate(hour)
ORDER BY (tenant, hour, word, service);

-- Shards: by trace id, or by second for a log record without one
-- Retention: logs, from toDateTime(ts)
-- View: logs_mv from logs_in (0030_log_lines.sql)
CREATE TABLE logs
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    position UInt32 CODEC(Delta(4), ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta(8), ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(ZSTD(1)),
    service LowCardinality(String),
    resource_id UInt64 CODEC(ZSTD(1)),
    scope_name LowCardinality(String),
    scope_version LowCardinality(String),
    scope_attributes Map(LowCardinality(String), String),
    scope_attribute_types LowCardinality(String),
    severity UInt8 CODEC(ZSTD(1)),
    severity_text LowCardinality(String),
    event_name LowCardinality(String),
    body String CODEC(ZSTD(1)),
    shape UInt64 CODEC(ZSTD(1)),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_types LowCardinality(String),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    clock_offset Int64 CODEC(ZSTD(1)),
    marks UInt8 CODEC(ZSTD(1)),
    message_key LowCardinality(String),
    level_key LowCardinality(String),
    first_member UInt16 CODEC(ZSTD(1)),
    layout String CODEC(ZSTD(1)),
    INDEX segments arrived TYPE minmax GRANULARITY 1,
    INDEX trace_ids trace_id TYPE bloom_filter(0.001) GRANULARITY 1,
    INDEX attribute_values mapValues(attributes) TYPE bloom_filter(0.01) GRANULARITY 1,
    INDEX words tokens(replaceRegexpAll(lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), '[^ -~]+', ' ')) TYPE bloom_filter(0.01) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, toStartOfFiveMinutes(ts), service, ts);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: spans, from minute
-- View: long_spans_mv from spans (0019_long_and_nested_spans.sql)
CREATE TABLE long_spans
(
    tenant LowCardinality(String),
    start_minute DateTime('UTC'),
    minute DateTime('UTC'),
    stored DateTime64(3, 'UTC') DEFAULT now64(3),
    INDEX times stored TYPE minmax GRANULARITY 1
)
ENGINE = ReplacingMergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, start_minute);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: minutes, from until
-- View: metric_arrivals_mv from metrics_in (0004_metric_tiers.sql)
CREATE TABLE metric_arrivals
(
    tenant LowCardinality(String),
    until DateTime('UTC'),
    arrived SimpleAggregateFunction(max, DateTime64(3, 'UTC')) DEFAULT now64(3, 'UTC')
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, until);

-- Shards: by series
-- Retention: points, from toDateTime(ts)
-- View: metric_exponential_histograms_mv from metrics_in (0003_metrics.sql)
CREATE TABLE metric_exponential_histograms
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    scale Int32 CODEC(ZSTD(1)),
    zero_count UInt64 CODEC(ZSTD(1)),
    zero_threshold Float64 CODEC(ZSTD(1)),
    positive_offset Int32 CODEC(ZSTD(1)),
    positive_counts Array(UInt64) CODEC(ZSTD(1)),
    negative_offset Int32 CODEC(ZSTD(1)),
    negative_counts Array(UInt64) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    exemplars Array(Tuple(
        ts DateTime64(3, 'UTC'),
        value Float64,
        trace_id String,
        span_id String,
        attributes Array(Tuple(
            key String,
            value String)))) CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: days, from toDateTime(ts)
CREATE TABLE metric_exponential_histograms_1d
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    points UInt32 CODEC(ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    scale Int32 CODEC(ZSTD(1)),
    zero_count UInt64 CODEC(ZSTD(1)),
    zero_threshold Float64 CODEC(ZSTD(1)),
    positive_offset Int32 CODEC(ZSTD(1)),
    positive_counts Array(UInt64) CODEC(ZSTD(1)),
    negative_offset Int32 CODEC(ZSTD(1)),
    negative_counts Array(UInt64) CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(ts)
ORDER BY (tenant, metric, series, ts);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: hours, from toDateTime(ts)
CREATE TABLE metric_exponential_histograms_1h
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    points UInt32 CODEC(ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    scale Int32 CODEC(ZSTD(1)),
    zero_count UInt64 CODEC(ZSTD(1)),
    zero_threshold Float64 CODEC(ZSTD(1)),
    positive_offset Int32 CODEC(ZSTD(1)),
    positive_counts Array(UInt64) CODEC(ZSTD(1)),
    negative_offset Int32 CODEC(ZSTD(1)),
    negative_counts Array(UInt64) CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(ts)
ORDER BY (tenant, metric, series, ts);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: minutes, from toDateTime(ts)
CREATE TABLE metric_exponential_histograms_5m
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    points UInt32 CODEC(ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    scale Int32 CODEC(ZSTD(1)),
    zero_count UInt64 CODEC(ZSTD(1)),
    zero_threshold Float64 CODEC(ZSTD(1)),
    positive_offset Int32 CODEC(ZSTD(1)),
    positive_counts Array(UInt64) CODEC(ZSTD(1)),
    negative_offset Int32 CODEC(ZSTD(1)),
    negative_counts Array(UInt64) CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, series, ts);

-- Shards: by series
-- Retention: points, from toDateTime(ts)
-- View: metric_histograms_mv from metrics_in (0003_metrics.sql)
CREATE TABLE metric_histograms
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    bounds Array(Float64) CODEC(ZSTD(1)),
    counts Array(UInt64) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    exemplars Array(Tuple(
        ts DateTime64(3, 'UTC'),
        value Float64,
        trace_id String,
        span_id String,
        attributes Array(Tuple(
            key String,
            value String)))) CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: days, from toDateTime(ts)
CREATE TABLE metric_histograms_1d
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    points UInt32 CODEC(ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    bounds Array(Float64) CODEC(ZSTD(1)),
    counts Array(UInt64) CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(ts)
ORDER BY (tenant, metric, series, ts);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: hours, from toDateTime(ts)
CREATE TABLE metric_histograms_1h
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    points UInt32 CODEC(ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    bounds Array(Float64) CODEC(ZSTD(1)),
    counts Array(UInt64) CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(ts)
ORDER BY (tenant, metric, series, ts);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: minutes, from toDateTime(ts)
CREATE TABLE metric_histograms_5m
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    points UInt32 CODEC(ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    bounds Array(Float64) CODEC(ZSTD(1)),
    counts Array(UInt64) CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, series, ts);

-- Shards: every server has all rows
-- Retention: days, from learned
CREATE TABLE metric_identities
(
    tenant LowCardinality(String),
    family String,
    type LowCardinality(String),
    keys String,
    learned DateTime('UTC') DEFAULT now()
)
ENGINE = ReplacingMergeTree(learned)
ORDER BY (tenant, family, type, keys);

-- Shards: every server has all rows
CREATE TABLE metric_limits
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    is_full Bool,
    at DateTime64(3, 'UTC') DEFAULT now64(3, 'UTC'),
    services Array(String)
)
ENGINE = ReplacingMergeTree(at)
ORDER BY (tenant, metric);

-- Shards: by series
-- Retention: points, from toDateTime(ts)
-- View: metric_numbers_mv from metrics_in (0003_metrics.sql)
CREATE TABLE metric_numbers
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    value Float64 CODEC(Delta(8), ZSTD(1)),
    integer Nullable(Int64) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    exemplars Array(Tuple(
        ts DateTime64(3, 'UTC'),
        value Float64,
        trace_id String,
        span_id String,
        attributes Array(Tuple(
            key String,
            value String)))) CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: days, from until
CREATE TABLE metric_numbers_1d
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    until DateTime('UTC') CODEC(DoubleDelta, ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(ZSTD(1)),
    sum Float64 CODEC(ZSTD(1)),
    min Float64 CODEC(ZSTD(1)),
    max Float64 CODEC(ZSTD(1)),
    first_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    first_started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    first Float64 CODEC(Gorilla(8), ZSTD(1)),
    last_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    last_started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    last Float64 CODEC(Gorilla(8), ZSTD(1)),
    increase Float64 CODEC(ZSTD(1)),
    added Nullable(Float64) CODEC(ZSTD(1)),
    positive Map(Int16, Float64) CODEC(ZSTD(1)),
    negative Map(Int16, Float64) CODEC(ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(until)
ORDER BY (tenant, metric, series, until);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: hours, from until
CREATE TABLE metric_numbers_1h
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    until DateTime('UTC') CODEC(DoubleDelta, ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(ZSTD(1)),
    sum Float64 CODEC(ZSTD(1)),
    min Float64 CODEC(ZSTD(1)),
    max Float64 CODEC(ZSTD(1)),
    first_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    first_started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    first Float64 CODEC(Gorilla(8), ZSTD(1)),
    last_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    last_started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    last Float64 CODEC(Gorilla(8), ZSTD(1)),
    increase Float64 CODEC(ZSTD(1)),
    added Nullable(Float64) CODEC(ZSTD(1)),
    positive Map(Int16, Float64) CODEC(ZSTD(1)),
    negative Map(Int16, Float64) CODEC(ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(until)
ORDER BY (tenant, metric, series, until);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: minutes, from until
CREATE TABLE metric_numbers_1m
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    until DateTime('UTC') CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(ZSTD(1)),
    is_finite Bool CODEC(ZSTD(1)),
    first_ts DateTime64(3, 'UTC') CODEC(ZSTD(1)),
    first_started DateTime64(3, 'UTC') CODEC(ZSTD(1)),
    last_ts DateTime64(3, 'UTC') CODEC(ZSTD(1)),
    samples Array(UInt16) CODEC(ZSTD(1)),
    first_at Array(UInt16) CODEC(ZSTD(1)),
    last_at Array(UInt16) CODEC(ZSTD(1)),
    first Array(Float64) CODEC(LZ4),
    last Array(Float64) CODEC(LZ4),
    lost_in Array(UInt8) CODEC(ZSTD(1)),
    restarted_in Array(UInt8) CODEC(ZSTD(1)),
    lost Array(Float64) CODEC(ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(until)
ORDER BY (tenant, metric, until, series);

-- Shards: by series, among the shards of the row's time, so that a row replaces its earlier version
-- Retention: minutes, from until
CREATE TABLE metric_numbers_5m
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    until DateTime('UTC') CODEC(DoubleDelta, ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(ZSTD(1)),
    sum Float64 CODEC(ZSTD(1)),
    min Float64 CODEC(ZSTD(1)),
    max Float64 CODEC(ZSTD(1)),
    first_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    first_started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    first Float64 CODEC(Gorilla(8), ZSTD(1)),
    last_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    last_started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    last Float64 CODEC(Gorilla(8), ZSTD(1)),
    increase Float64 CODEC(ZSTD(1)),
    added Nullable(Float64) CODEC(ZSTD(1)),
    positive Map(Int16, Float64) CODEC(ZSTD(1)),
    negative Map(Int16, Float64) CODEC(ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(until)
ORDER BY (tenant, metric, series, until);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: hours, from hour
-- View: metric_refused_mv from metrics_in (0003_metrics.sql)
CREATE TABLE metric_refused
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    hour DateTime('UTC'),
    inserter String,
    points UInt64
)
ENGINE = SummingMergeTree
ORDER BY (tenant, metric, hour, inserter);

-- Shards: every server has all rows
-- Retention: days, from until
CREATE TABLE metric_rolled
(
    tenant LowCardinality(String),
    seconds UInt32,
    until DateTime('UTC'),
    seen DateTime64(3, 'UTC'),
    published DateTime64(3, 'UTC') DEFAULT now64(3, 'UTC')
)
ENGINE = ReplacingMergeTree(published)
ORDER BY (tenant, seconds, until);

-- Shards: by series
-- Retention: days, from toDateTime(last_seen)
-- View: metric_series_mv from metrics_in (0008_metric_start_times.sql)
CREATE TABLE metric_series
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64,
    type SimpleAggregateFunction(any, Enum8('gauge' = 1, 'sum' = 2, 'histogram' = 3, 'exponential_histogram' = 4, 'summary' = 5)),
    unit SimpleAggregateFunction(any, String),
    description SimpleAggregateFunction(anyLast, String),
    temporality SimpleAggregateFunction(any, Enum8('unspecified' = 0, 'delta' = 1, 'cumulative' = 2)),
    monotonic SimpleAggregateFunction(any, Bool),
    service SimpleAggregateFunction(any, String),
    resource_id SimpleAggregateFunction(any, UInt64),
    scope_name SimpleAggregateFunction(any, String),
    attributes SimpleAggregateFunction(any, Map(String, String)),
    attribute_types SimpleAggregateFunction(any, String),
    first_seen SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_seen SimpleAggregateFunction(max, DateTime64(3, 'UTC')),
    last_point SimpleAggregateFunction(max, DateTime64(3, 'UTC')) DEFAULT last_seen + toIntervalHour(1),
    PROJECTION by_metric
    (
        SELECT
            tenant,
            metric,
            type,
            unit,
            temporality,
            monotonic,
            min(first_seen),
            max(last_seen),
            argMax(description, last_seen)
        GROUP BY
            tenant,
            metric,
            type,
            unit,
            temporality,
            monotonic
    )
)
ENGINE = AggregatingMergeTree
PARTITION BY toYYYYMM(last_seen)
ORDER BY (tenant, metric, series);

-- Shards: by series
-- Retention: minutes, from toDateTime(ts)
-- View: metric_summaries_mv from metrics_in (0003_metrics.sql)
CREATE TABLE metric_summaries
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta(8), ZSTD(1)),
    count UInt64 CODEC(Delta(8), ZSTD(1)),
    sum Float64 CODEC(ZSTD(1)),
    quantiles Array(Tuple(
        quantile Float64,
        value Float64)) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: days, from day
-- View: red_1d_mv from red_1h (0042_entry_types.sql)
CREATE TABLE red_1d
(
    tenant LowCardinality(String),
    day DateTime('UTC'),
    service LowCardinality(String),
    operation LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    entry Bool,
    spans SimpleAggregateFunction(sum, UInt64),
    truncated SimpleAggregateFunction(sum, UInt64),
    requests SimpleAggregateFunction(sum, Float64),
    errors SimpleAggregateFunction(sum, Float64),
    duration_sum SimpleAggregateFunction(sum, Float64),
    duration_min SimpleAggregateFunction(min, UInt64),
    duration_max SimpleAggregateFunction(max, UInt64),
    buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    first_seen SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_seen SimpleAggregateFunction(max, DateTime64(3, 'UTC')),
    client_errors SimpleAggregateFunction(sumMap, Map(UInt16, Float64)),
    environment LowCardinality(String),
    class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    request LowCardinality(String),
    workload LowCardinality(String),
    graphql_errors SimpleAggregateFunction(sum, Float64),
    entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    implied_errors SimpleAggregateFunction(sum, Float64),
    declared SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toYear(day)
PRIMARY KEY (tenant, toStartOfMonth(day), service, operation, kind, entry, day)
ORDER BY (tenant, toStartOfMonth(day), service, operation, kind, entry, day, environment, class, request, workload, entry_type);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: hours, from hour
-- View: red_1h_mv from red_1m (0042_entry_types.sql)
CREATE TABLE red_1h
(
    tenant LowCardinality(String),
    hour DateTime('UTC'),
    service LowCardinality(String),
    operation LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    entry Bool,
    spans SimpleAggregateFunction(sum, UInt64),
    truncated SimpleAggregateFunction(sum, UInt64),
    requests SimpleAggregateFunction(sum, Float64),
    errors SimpleAggregateFunction(sum, Float64),
    duration_sum SimpleAggregateFunction(sum, Float64),
    duration_min SimpleAggregateFunction(min, UInt64),
    duration_max SimpleAggregateFunction(max, UInt64),
    buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    first_seen SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_seen SimpleAggregateFunction(max, DateTime64(3, 'UTC')),
    client_errors SimpleAggregateFunction(sumMap, Map(UInt16, Float64)),
    environment LowCardinality(String),
    class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    request LowCardinality(String),
    workload LowCardinality(String),
    graphql_errors SimpleAggregateFunction(sum, Float64),
    entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    implied_errors SimpleAggregateFunction(sum, Float64),
    declared SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toYYYYMM(hour)
PRIMARY KEY (tenant, toStartOfDay(hour), service, operation, kind, entry, hour)
ORDER BY (tenant, toStartOfDay(hour), service, operation, kind, entry, hour, environment, class, request, workload, entry_type);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: minutes, from minute
-- View: red_1m_mv from spans (0029_client_errors.sql)
CREATE TABLE red_1m
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    service LowCardinality(String),
    operation LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    entry Bool,
    spans SimpleAggregateFunction(sum, UInt64),
    truncated SimpleAggregateFunction(sum, UInt64),
    requests SimpleAggregateFunction(sum, Float64),
    errors SimpleAggregateFunction(sum, Float64),
    duration_sum SimpleAggregateFunction(sum, Float64),
    duration_min SimpleAggregateFunction(min, UInt64),
    duration_max SimpleAggregateFunction(max, UInt64),
    buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    first_seen SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_seen SimpleAggregateFunction(max, DateTime64(3, 'UTC')),
    client_errors SimpleAggregateFunction(sumMap, Map(UInt16, Float64)),
    environment LowCardinality(String),
    class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    request LowCardinality(String),
    workload LowCardinality(String),
    graphql_errors SimpleAggregateFunction(sum, Float64),
    entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    implied_errors SimpleAggregateFunction(sum, Float64),
    declared SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toYYYYMM(minute)
PRIMARY KEY (tenant, toStartOfHour(minute), service, operation, kind, entry, minute)
ORDER BY (tenant, toStartOfHour(minute), service, operation, kind, entry, minute, environment, class, request, workload, entry_type);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- View: rejects_mv from otlp_traces_in (0001_traces.sql)
CREATE TABLE rejects
(
    tenant LowCardinality(String),
    received_at DateTime64(9, 'UTC'),
    service LowCardinality(String),
    reason LowCardinality(String),
    trace_id String,
    span_id String,
    name String
)
ENGINE = MergeTree
PARTITION BY toDate(received_at)
ORDER BY (tenant, received_at)
TTL toDateTime(received_at) + toIntervalDay(7);

-- Shards: every server has all rows
-- Retention: spans, from minute
CREATE TABLE resource_edges_1m
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    version UInt64,
    client LowCardinality(String),
    client_type LowCardinality(String),
    server LowCardinality(String),
    server_type LowCardinality(String),
    connection LowCardinality(String),
    stored UInt64,
    calls Float64,
    errors Float64,
    retries Float64,
    client_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    server_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    gap_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    slowest Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    failed Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    typical Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    named Float64,
    found Float64,
    missing UInt64,
    announced UInt32
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, client, server, connection, client_type, server_type);

-- Shards: every server has all rows
-- Retention: spans, from minute
CREATE TABLE resource_requests_1m
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    version UInt64,
    service LowCardinality(String),
    resource_id UInt64,
    spans UInt64,
    latest DateTime64(9, 'UTC'),
    stored UInt64,
    requests Float64,
    errors Float64,
    smallest UInt64,
    largest UInt64,
    buckets Map(Int16, Float64)
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, resource_id, service);

-- Shards: on the shard of the spans, points or log records that the rows describe
-- Retention: days_and_important, from toDateTime(last_seen)
-- View: metric_resources_mv from otlp_metrics_in (0023_logs.sql)
-- View: resources_mv from otlp_traces_in (0001_traces.sql)
CREATE TABLE resources
(
    tenant LowCardinality(String),
    id UInt64,
    service SimpleAggregateFunction(any, String),
    attributes SimpleAggregateFunction(any, Map(String, String)),
    attribute_types SimpleAggregateFunction(any, String),
    dropped_attributes SimpleAggregateFunction(any, UInt32),
    schema_url SimpleAggregateFunction(any, String),
    first_seen SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_seen SimpleAggregateFunction(max, DateTime64(3, 'UTC')),
    only_metrics SimpleAggregateFunction(min, UInt8),
    INDEX services service TYPE set(0) GRANULARITY 1,
    INDEX times last_seen TYPE minmax GRANULARITY 1,
    PROJECTION by_time
    (
        SELECT *
        ORDER BY
            tenant,
            last_seen
    )
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, id);

-- Shards: every server has all rows
CREATE TABLE retention_cutoffs
(
    period String,
    cutoff DateTime('UTC')
)
ENGINE = ReplacingMergeTree
ORDER BY (period, cutoff);

-- Shards: every server has all rows
CREATE TABLE rollups_accepted
(
    tenant String,
    batch UInt64
)
ENGINE = ReplacingMergeTree(batch)
ORDER BY tenant;

-- Shards: every server has all rows
-- Retention: minutes, from minute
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
ORDER BY (tenant, minute, source, revision);

-- Shards: every server has all rows
CREATE TABLE schema_migrations
(
    version UInt32,
    name String,
    checksum String,
    applied_at DateTime('UTC') DEFAULT now()
)
ENGINE = ReplacingMergeTree(applied_at)
ORDER BY version;

-- Shards: every server has all rows
-- Retention: days, from toDateTime(day, 'UTC')
CREATE TABLE service_addresses
(
    tenant LowCardinality(String),
    address String,
    client LowCardinality(String),
    service LowCardinality(String),
    day Date,
    is_messaging Bool
)
ENGINE = ReplacingMergeTree
ORDER BY (tenant, address, day, client, service, is_messaging);

-- Shards: every server has all rows
-- Retention: days, from renewed
CREATE TABLE service_claims
(
    tenant LowCardinality(String),
    name String,
    namespace String,
    since Int64,
    renewed DateTime('UTC')
)
ENGINE = ReplacingMergeTree(renewed)
ORDER BY (tenant, name, namespace, since);

-- Shards: every server has all rows
-- Retention: days, from day
CREATE TABLE service_edges_1d
(
    tenant LowCardinality(String),
    day DateTime('UTC'),
    version UInt64,
    client LowCardinality(String),
    client_type LowCardinality(String),
    server LowCardinality(String),
    server_type LowCardinality(String),
    connection LowCardinality(String),
    stored UInt64,
    calls Float64,
    errors Float64,
    retries Float64,
    client_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    server_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    gap_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    slowest Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    failed Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    typical Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    first Tuple(
        minute UInt32,
        trace_id FixedString(16)),
    last Tuple(
        minute UInt32,
        trace_id FixedString(16)),
    named Float64,
    found Float64,
    stamp UInt64,
    announced UInt32,
    environment LowCardinality(String),
    view UInt8,
    workload_client LowCardinality(String),
    INDEX servers server TYPE bloom_filter GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toYear(day)
ORDER BY (tenant, toStartOfMonth(day), client, server, connection, client_type, server_type, day, version);

-- Shards: every server has all rows
-- Retention: hours, from hour
CREATE TABLE service_edges_1h
(
    tenant LowCardinality(String),
    hour DateTime('UTC'),
    version UInt64,
    client LowCardinality(String),
    client_type LowCardinality(String),
    server LowCardinality(String),
    server_type LowCardinality(String),
    connection LowCardinality(String),
    stored UInt64,
    calls Float64,
    errors Float64,
    retries Float64,
    client_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    server_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    gap_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    slowest Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    failed Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    typical Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    first Tuple(
        minute UInt32,
        trace_id FixedString(16)),
    last Tuple(
        minute UInt32,
        trace_id FixedString(16)),
    named Float64,
    found Float64,
    stamp UInt64,
    announced UInt32,
    environment LowCardinality(String),
    view UInt8,
    workload_client LowCardinality(String),
    INDEX servers server TYPE bloom_filter GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(hour)
ORDER BY (tenant, toStartOfDay(hour), client, server, connection, client_type, server_type, hour, version);

-- Shards: every server has all rows
-- Retention: minutes, from minute
CREATE TABLE service_edges_1m
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    version UInt64,
    client LowCardinality(String),
    client_type LowCardinality(String),
    server LowCardinality(String),
    server_type LowCardinality(String),
    connection LowCardinality(String),
    stored UInt64,
    calls Float64,
    errors Float64,
    retries Float64,
    client_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    server_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    gap_ns Tuple(
        n UInt64,
        min UInt64,
        max UInt64,
        buckets Map(Int16, Float64)),
    slowest Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    failed Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    typical Tuple(
        duration UInt64,
        trace_id FixedString(16)),
    named Float64,
    found Float64,
    missing UInt64,
    stamp UInt64,
    announced UInt32,
    environment LowCardinality(String),
    view UInt8,
    workload_client LowCardinality(String),
    INDEX servers server TYPE bloom_filter GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toYYYYMM(minute)
ORDER BY (tenant, toStartOfHour(minute), client, server, connection, client_type, server_type, minute, version);

-- Shards: every server has all rows
CREATE TABLE size_cutoffs
(
    cutoff DateTime('UTC'),
    is_finished Bool,
    at DateTime64(6, 'UTC') DEFAULT now64(6)
)
ENGINE = ReplacingMergeTree(at)
ORDER BY cutoff;

-- Shards: by trace id
-- Retention: spans, from toDateTime(ts)
-- View: spans_mv from otlp_traces_in (0019_long_and_nested_spans.sql)
CREATE TABLE spans
(
    tenant LowCardinality(String),
    ts DateTime64(9, 'UTC') CODEC(Delta(8), ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(NONE),
    parent_span_id FixedString(8) CODEC(ZSTD(1)),
    service LowCardinality(String),
    name LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    duration UInt64 CODEC(T64, ZSTD(1)),
    status Enum8('unset' = 0, 'ok' = 1, 'error' = 2),
    status_message String CODEC(ZSTD(1)),
    resource_id UInt64 CODEC(ZSTD(1)),
    scope_name LowCardinality(String),
    scope_version LowCardinality(String),
    scope_attributes Map(LowCardinality(String), String),
    scope_attribute_types LowCardinality(String),
    scope_schema_url LowCardinality(String),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_types LowCardinality(String),
    events Array(Tuple(
        time UInt64,
        name LowCardinality(String),
        attributes Map(LowCardinality(String), String),
        attribute_types LowCardinality(String),
        dropped_attributes UInt32)) CODEC(ZSTD(1)),
    links Array(Tuple(
        trace_id String,
        span_id String,
        trace_state String,
        attributes Map(LowCardinality(String), String),
        attribute_types LowCardinality(String),
        dropped_attributes UInt32,
        flags UInt32)) CODEC(ZSTD(1)),
    trace_state LowCardinality(String),
    adjusted_count Float64 DEFAULT if((extract(trace_state, '(?:^|,)[ \\t]*ot=(?:[^,]*;)?th:([0-9a-f]{1,14})(?:;|[ \\t]*(?:,|$))') AS th) = '', 1, least(1000000, exp2(56) / (exp2(56) - reinterpretAsUInt64(reverse(unhex(rightPad(th, 14, '0'))))))) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    dropped_events UInt32 CODEC(ZSTD(1)),
    dropped_links UInt32 CODEC(ZSTD(1)),
    clock_offset Int64 CODEC(ZSTD(1)),
    marks UInt8 CODEC(ZSTD(1)),
    http_status LowCardinality(String) MATERIALIZED attributes['http.response.status_code'],
    INDEX attribute_keys mapKeys(attributes) TYPE bloom_filter(0.01) GRANULARITY 1,
    INDEX attribute_values mapValues(attributes) TYPE bloom_filter(0.01) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, toStartOfFiveMinutes(ts), trace_id);

-- Shards: by trace id
-- Retention: spans, from toDateTime(ts)
CREATE TABLE spans_v2
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta(8), ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(NONE),
    parent_span_id FixedString(8) CODEC(ZSTD(1)),
    service LowCardinality(String),
    name LowCardinality(String),
    kind Enum8('unspecified' = 0, 'internal' = 1, 'server' = 2, 'client' = 3, 'producer' = 4, 'consumer' = 5),
    duration UInt64 CODEC(T64, ZSTD(1)),
    status Enum8('unset' = 0, 'ok' = 1, 'error' = 2),
    status_message String CODEC(ZSTD(1)),
    resource_id UInt64 CODEC(ZSTD(1)),
    scope_name LowCardinality(String),
    scope_version LowCardinality(String),
    scope_attributes Map(LowCardinality(String), String),
    scope_attribute_types LowCardinality(String),
    scope_schema_url LowCardinality(String),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_types LowCardinality(String),
    events Array(Tuple(
        time UInt64,
        name LowCardinality(String),
        attributes Map(LowCardinality(String), String),
        attribute_types LowCardinality(String),
        dropped_attributes UInt32)) CODEC(ZSTD(1)),
    links Array(Tuple(
        trace_id String,
        span_id String,
        trace_state String,
        attributes Map(LowCardinality(String), String),
        attribute_types LowCardinality(String),
        dropped_attributes UInt32,
        flags UInt32)) CODEC(ZSTD(1)),
    trace_state LowCardinality(String),
    adjusted_count Float64 DEFAULT 1 CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    dropped_events UInt32 CODEC(ZSTD(1)),
    dropped_links UInt32 CODEC(ZSTD(1)),
    clock_offset Int64 CODEC(ZSTD(1)),
    marks UInt8 CODEC(ZSTD(1)),
    http_status LowCardinality(String),
    sides UInt8 CODEC(ZSTD(1)),
    operation Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5),
    peer_type Enum8('none' = 0, 'service' = 1, 'database' = 2, 'messaging' = 3, 'external' = 4),
    peer LowCardinality(String),
    class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    workload LowCardinality(String),
    entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    INDEX segments arrived TYPE minmax GRANULARITY 1,
    INDEX attribute_values mapValues(attributes) TYPE bloom_filter(0.01) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, toDateTime(toStartOfInterval(ts, toIntervalSecond(10))), trace_id);

-- Shards: by trace id
-- Retention: spans, from toDateTime(last)
-- View: trace_index_mv from spans (0019_long_and_nested_spans.sql)
CREATE TABLE trace_index
(
    tenant LowCardinality(String),
    day Date,
    trace_id FixedString(16),
    first SimpleAggregateFunction(min, DateTime64(9, 'UTC')) CODEC(T64, ZSTD(1)),
    last SimpleAggregateFunction(max, DateTime64(9, 'UTC')) CODEC(T64, ZSTD(1)),
    ended SimpleAggregateFunction(max, DateTime64(9, 'UTC')) CODEC(T64, ZSTD(1)),
    spans SimpleAggregateFunction(sum, UInt64),
    errors SimpleAggregateFunction(sum, UInt64),
    corrected SimpleAggregateFunction(sum, UInt64),
    truncated SimpleAggregateFunction(sum, UInt64),
    root SimpleAggregateFunction(min, Tuple(
        missing UInt8,
        ts DateTime64(9, 'UTC'),
        span_id FixedString(8),
        service String,
        operation String)),
    services SimpleAggregateFunction(groupUniqArrayArray, Array(String)),
    uses SimpleAggregateFunction(groupBitOr, UInt16) DEFAULT 65535
)
ENGINE = AggregatingMergeTree
PARTITION BY day
ORDER BY (tenant, trace_id);

-- The following store no rows.

-- all_spans: table over several others (0042_entry_types.sql)

-- edge_versions_1d: view (0011_edge_versions.sql)

-- edge_versions_1h: view (0011_edge_versions.sql)

-- edge_versions_1m: view (0011_edge_versions.sql)

-- log_bodies_in: input of materialized views (0030_log_lines.sql)
-- View: log_bodies_mv from otlp_logs_in (0030_log_lines.sql)

-- log_lines_in: input of materialized views (0030_log_lines.sql)
-- View: log_lines_mv from log_bodies_in (0033_wrapper_separator.sql)

-- log_members_in: input of materialized views (0030_log_lines.sql)
-- View: log_members_mv from log_lines_in (0030_log_lines.sql)

-- logs_in: input of materialized views (0030_log_lines.sql)
-- View: logs_in_mv from log_members_in (0030_log_lines.sql)

-- metrics_in: input of materialized views (0003_metrics.sql)
-- View: metrics_mv from otlp_metrics_in (0003_metrics.sql)

-- otel_metrics_exponential_histogram: view (0005_exporter_views.sql)

-- otel_metrics_gauge: view (0005_exporter_views.sql)

-- otel_metrics_histogram: view (0005_exporter_views.sql)

-- otel_metrics_series: view (0005_exporter_views.sql)

-- otel_metrics_sum: view (0005_exporter_views.sql)

-- otel_metrics_summary: view (0005_exporter_views.sql)

-- otel_traces: view (0019_long_and_nested_spans.sql)

-- otel_traces_trace_id_ts: view (0005_exporter_views.sql)

-- otlp_logs_in: input of materialized views (0023_logs.sql)

-- otlp_metrics_in: input of materialized views (0003_metrics.sql)

-- otlp_traces_in: input of materialized views (0001_traces.sql)
