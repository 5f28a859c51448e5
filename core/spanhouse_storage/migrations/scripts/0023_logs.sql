CREATE TABLE IF NOT EXISTS logs
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    position UInt32 CODEC(Delta, ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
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
    INDEX segments arrived TYPE minmax GRANULARITY 1,
    INDEX trace_ids trace_id TYPE bloom_filter(0.001) GRANULARITY 1,
    INDEX attribute_values mapValues(attributes) TYPE bloom_filter(0.01) GRANULARITY 1,
    INDEX words tokens(replaceRegexpAll(lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), '[^ -~]+', ' ')) TYPE bloom_filter(0.01) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, toStartOfFiveMinutes(ts), service, ts)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', vertical_merge_algorithm_min_rows_to_activate = 1, vertical_merge_algorithm_min_columns_to_activate = 1, merge_selector_base = 10;

CREATE TABLE IF NOT EXISTS log_resources
(
    tenant LowCardinality(String),
    id UInt64,
    service SimpleAggregateFunction(any, String),
    attributes SimpleAggregateFunction(any, Map(String, String)),
    attribute_types SimpleAggregateFunction(any, String),
    dropped_attributes SimpleAggregateFunction(any, UInt32),
    schema_url SimpleAggregateFunction(any, String),
    first_seen SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_seen SimpleAggregateFunction(max, DateTime64(3, 'UTC'))
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, id)
SETTINGS non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS log_arrivals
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
ORDER BY (tenant, minute, arrived)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE TABLE IF NOT EXISTS log_counts_1m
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
ORDER BY (tenant, toStartOfHour(minute), service, severity, minute)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

ALTER TABLE resources ADD COLUMN IF NOT EXISTS only_metrics SimpleAggregateFunction(min, UInt8);
