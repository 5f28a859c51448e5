-- Log records and their summaries.


-- One row for each log record (ADR 26). (ts, arrived, position) identifies and orders the records.
-- arrived: the arrival of the first request in the record's WAL segment. position: the record's number in this segment, from 0.
-- trace_id, span_id: zero if the record has none. severity: OTLP's number from 1 to 24, or 0.
-- shape: a hash of the words in the body's first line, in which a word with a digit, slash, backslash or @ counts as *.
-- Attributes and clock_offset are as in `spans_v2`.
-- marks: 1 the time was implausible, 2 the record had no time, 4 the severity was derived, 8 more was sent than is stored,
-- 16 the body was a JSON object or a map, 32 an id was derived, 64 the record has an exception, 128 an id had a wrong length.
-- message_key, level_key: the members of the body that became `body` and `severity_text`, or empty. Text in a wrapper has the key log.
-- first_member: how many of the first attributes are not from the line, but from OTLP or a wrapper.
-- Bit 16 of `marks` refers to the line within its wrappers. The letter j in `attribute_types` is an array or object as JSON text.
-- layout: a line of JSON as it was sent, with control characters in place of the values that other columns have.
-- 1 is the next attribute after `first_member`, 2 `body`, 3 `severity_text`, 4 `trace_id` and 5 `span_id`.
-- A value that the sender spelled differently stays in the layout. 6 before 1 then skips its attribute.
-- It is empty if `body` is the line, if the body was a map, and if the record was truncated.
CREATE TABLE logs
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
ORDER BY (tenant, toStartOfFiveMinutes(ts), service, ts)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)', vertical_merge_algorithm_min_rows_to_activate = 1,
    vertical_merge_algorithm_min_columns_to_activate = 1, merge_selector_base = 10;

-- Like `resources`. It is separate, because a program that ships logs may report another version than the service itself.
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
    is_pinned SimpleAggregateFunction(max, UInt8),
    INDEX times last_seen TYPE minmax GRANULARITY 1
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, id)
SETTINGS non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)', merge_selector_base = 10;

-- How many records a replica must have of a segment, by tenant and minute. stored: the clock of the database at the insert.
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
ORDER BY (tenant, minute, arrived)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';

-- bytes: the length of the stored bodies, and of the keys and values of the stored attributes.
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
ORDER BY (tenant, toStartOfHour(minute), service, severity, minute)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';

-- The index of the words in log records (ADR 26). It is inserted after `log_arrivals`.
-- word: at least four letters of ASCII in lower case, of which one is beyond f. * stands for every word.
-- minutes: a bit for each minute of the hour in which a record of the service has the word.
-- The words ~00 to ~59 come last, have no service, and count the indexed records of a minute. Queries use the index only for
-- minutes in which `log_arrivals` has the same count, so missing rows make a search slower, but not wrong.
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
ORDER BY (tenant, hour, word, service)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';
