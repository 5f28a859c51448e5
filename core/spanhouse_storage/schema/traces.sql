-- Spans, their indexes, and the rollups of requests.

-- One row for each span. ADR 2 explains the order, and ADR 28 the type of its time.
--   arrived          when the first request of the span's WAL segment was received. It identifies the segment
--   ts               the time at which the span counts: its start, the end of a long span (ADR 25), or its arrival if
--                    its times are implausible (ADR 6)
--   clock_offset     the reported start minus ts, in nanoseconds
--   attributes       values as text. Arrays, key-value lists and bytes are the base64 of their protobuf
--   attribute_types  a letter for each attribute: s string, b bool, i int, d double, a array, k key-value list, x bytes,
--                    n no value. With them, a trace is returned as it was sent
--   adjusted_count   how many spans it stands for after sampling (ADR 9)
--   marks            how it differs from the span that was sent, and how it counts: see native/src/traces/span.rs
--   http_status      the attribute that is read most, or empty. Reading it takes a tenth of reading the map
--   sides            its roles in calls, with operation, peer_type and peer: see native/src/traces/calls.rs
--   class            what kind of request it is, if its entry type counts: see native/src/traces/requests.rs
--   workload         empty unless a sidecar has sent the span
--   entry_type       how work enters the service here: see native/src/traces/entries.rs
--   client_error     the status from 400 to 499 with which a SERVER span blames its client, or 0: see outcome.rs there
--   request          the name of its request, or empty if it begins none or that has the name of the span
--   seeks            the relatives that its segment lacked, and that may change it: see loose_ends.rs there
--   counting         how it counts in red_1m, beyond its other columns: see counting.rs there
-- Corrections change the columns that depend on other spans, and delete copies (ADR 29). The text of a mutation has names.
-- No row has the class `unknown`, or the entry type `unknown`, `local` or `step`. ClickHouse cannot remove a value from
-- these types in the key of red_1m.
CREATE TABLE spans_v2
(
    tenant LowCardinality(String),
    arrived DateTime64(9, 'UTC') CODEC(ZSTD(1)),
    ts DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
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
    events Array(Tuple(time UInt64, name LowCardinality(String), attributes Map(LowCardinality(String), String), attribute_types LowCardinality(String), dropped_attributes UInt32)) CODEC(ZSTD(1)),
    links Array(Tuple(trace_id String, span_id String, trace_state String, attributes Map(LowCardinality(String), String), attribute_types LowCardinality(String), dropped_attributes UInt32, flags UInt32)) CODEC(ZSTD(1)),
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
    client_error UInt16 CODEC(ZSTD(1)),
    request LowCardinality(String),
    seeks UInt16 CODEC(ZSTD(1)),
    counting UInt32 CODEC(ZSTD(1)),
    INDEX segments arrived TYPE minmax GRANULARITY 1,
    INDEX attribute_values mapValues(attributes) TYPE bloom_filter(0.01) GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, toDateTime(toStartOfInterval(ts, INTERVAL 10 SECOND)), trace_id)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)',
    vertical_merge_algorithm_min_rows_to_activate = 1, vertical_merge_algorithm_min_columns_to_activate = 1,
    merge_selector_base = 30, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800,
    finished_mutations_to_keep = 1;

-- What has sent spans or metrics: one row for each distinct resource. `spans_v2.resource_id` is its id.
--   only_metrics  whether only metrics came with it. Its version is then no release of its service
-- The table is ordered by a hash, so each of its granules has some recent resources. With the projection, questions about
-- the present do not read the pods that have ended.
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
    PROJECTION by_time (SELECT * ORDER BY tenant, last_seen)
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, id)
SETTINGS non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, merge_selector_base = 10,
    deduplicate_merge_projection_mode = 'rebuild', lightweight_mutation_projection_mode = 'drop';

-- One row for each trace and day, or more until they are merged. Granules are small, because queries ask for single traces.
--   root         the earliest span without a parent, or else the earliest span. Its first member is 0 or 1 for these
--   first, last  the bounds of `spans_v2.ts`. ended: the latest end
--   corrected    the spans whose times are not as they were sent. truncated: those that are stored in part
--   uses         a bit for each rare column that the spans need: see native/src/traces/rare_columns.rs. ClickHouse needs
--                more time to plan and open a column than to read it for one trace
-- The row for deleted copies has the complements of their counts, so only sums are right.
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
    root SimpleAggregateFunction(min, Tuple(missing UInt8, ts DateTime64(9, 'UTC'), span_id FixedString(8), service String, operation String)),
    services SimpleAggregateFunction(groupUniqArrayArray, Array(String)),
    uses SimpleAggregateFunction(groupBitOr, UInt16) DEFAULT 65535
)
ENGINE = AggregatingMergeTree
PARTITION BY day
ORDER BY (tenant, trace_id)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000,
    min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)',
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800,
    min_compress_block_size = 4096, merge_selector_base = 10;

-- One row for each tenant and minute of a segment, inserted after its spans. It says how many spans a replica must have of this
-- segment, and how many of them have `sides`. stored: the clock of the database at the insert. seeks: the bits of its spans.
-- A correction adds a row for each segment and minute that it has changed, with the negative number of deleted copies.
CREATE TABLE arrivals
(
    tenant LowCardinality(String),
    minute DateTime('UTC'),
    arrived DateTime64(9, 'UTC'),
    spans Int32,
    call_spans Int32,
    stored DateTime64(3, 'UTC') DEFAULT now64(3),
    seeks UInt16,
    INDEX times stored TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, arrived)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, merge_selector_base = 10;


-- The minutes in which long spans started, and those in which they count. A query that selects spans by their start finds them here.
-- The rollup notices new long spans by `stored`, also those that have no role in calls, such as the root of a workflow.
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
ORDER BY (tenant, minute, start_minute)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)', merge_selector_base = 10;

-- Which attributes there are, so that a filter reads no more than it has to: all of events, links and instrumentation scopes,
-- and those of spans of which some values are lists or maps (is_nested). Attributes of resources are few, and are read instead.
CREATE TABLE attribute_keys
(
    tenant LowCardinality(String),
    scope LowCardinality(String),
    key String,
    is_nested SimpleAggregateFunction(max, UInt8),
    last_seen SimpleAggregateFunction(max, DateTime('UTC'))
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, key, scope)
SETTINGS non_replicated_deduplication_window = 10000, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)',
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800;

-- Spans that were rejected for their ids, which must have 16 and 8 bytes and must not be zero.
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
TTL toDateTime(received_at) + INTERVAL 7 DAY
SETTINGS non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)', ttl_only_drop_parts = 1, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800;

-- Rate, errors and duration by minute (docs/reference/requests.md). Names beyond a budget are replaced (budget.rs).
--   entry           a SERVER, CONSUMER or root span that is not nested. Tempo's metrics count these
--   spans           how many are stored. truncated: how many of them in part
--   requests        the sum of their adjusted counts. All errors, duration_sum and buckets have these weights too
--   errors          spans with the status error. implied_errors: others that have failed by their attributes
--   graphql_errors  requests that have only failed by a GraphQL operation or resolver
--   client_errors   SERVER spans by HTTP status from 400 to 499. A gRPC status counts as its HTTP equivalent
--   buckets         an exponential histogram of nanoseconds: bucket i has (2^(i/32), 2^((i+1)/32)], and -32768 the zeros
--                   (ADR 4). A duration counts as 30 days at most, so that one wrong clock does not outweigh all others
--   failed_buckets  the part of buckets with all three kinds of errors. Rows from before schema 43 have none
--   request         the name of the request, or empty if that is the name of its span
--   declared        spans that a user has declared to be requests, so that their method is no unmarked stream
--   corrections     how many spans a correction has taken back or counted anew (ADR 29). Its rows can be negative, or
--                   have complements as integers. A row that has lost all spans stays, and so do minima and maxima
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
    declared SimpleAggregateFunction(sum, UInt64),
    failed_buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    corrections SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toYYYYMM(minute)
PRIMARY KEY (tenant, toStartOfHour(minute), service, operation, kind, entry, minute)
ORDER BY (tenant, toStartOfHour(minute), service, operation, kind, entry, minute, environment, class, request, workload, entry_type)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, merge_selector_base = 10;

-- The same by hour and by day in UTC, which stay for longer (ADR 8). Views add each insert to all three tables.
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
    declared SimpleAggregateFunction(sum, UInt64),
    failed_buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    corrections SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toYYYYMM(hour)
PRIMARY KEY (tenant, toStartOfDay(hour), service, operation, kind, entry, hour)
ORDER BY (tenant, toStartOfDay(hour), service, operation, kind, entry, hour, environment, class, request, workload, entry_type)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, merge_selector_base = 10;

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
    declared SimpleAggregateFunction(sum, UInt64),
    failed_buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    corrections SimpleAggregateFunction(sum, UInt64)
)
ENGINE = AggregatingMergeTree
PARTITION BY toYear(day)
PRIMARY KEY (tenant, toStartOfMonth(day), service, operation, kind, entry, day)
ORDER BY (tenant, toStartOfMonth(day), service, operation, kind, entry, day, environment, class, request, workload, entry_type)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, min_level_for_wide_part = 1,
    auto_statistics_types = '', default_compression_codec = 'ZSTD(1)', replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, merge_selector_base = 10;

-- The progress of corrections (ADR 29). Only the row with the highest number matters.
--   plan       empty, or the statements and blocks of a correction for `tenant`, which may be done in part
--   watermark  the unix seconds before which the stored segments have been examined
CREATE TABLE corrections
(
    id UInt8,
    number UInt64,
    tenant String,
    plan String CODEC(ZSTD(1)),
    watermark Int64
)
ENGINE = ReplacingMergeTree(number)
ORDER BY id
SETTINGS non_replicated_deduplication_window = 1000, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- When the rules that count the requests of a tenant last changed. Comparisons with the past begin anew at this time.
CREATE TABLE recounts
(
    tenant LowCardinality(String),
    at DateTime('UTC')
)
ENGINE = ReplacingMergeTree(at)
ORDER BY tenant;

-- The namespace whose service has a plain name. Of the claims that were renewed recently, the earliest is valid.
-- Collectors store equal names of other namespaces as namespace/name (docs/reference/ingest.md). since: unix milliseconds.
CREATE TABLE service_claims
(
    tenant LowCardinality(String),
    name String,
    namespace String,
    since Int64,
    renewed DateTime('UTC')
)
ENGINE = ReplacingMergeTree(renewed)
ORDER BY (tenant, name, namespace, since)
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
