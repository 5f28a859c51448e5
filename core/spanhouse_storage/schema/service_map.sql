-- Rollups of the calls between services.

-- Calls between services by minute (ADR 7). A minute is computed as a whole, and inserted under a new version together
-- with the row that activates this version. So readers and replicas have either the old minute or the new one.
--   stamp, announced  only in the activating row, which has no client and no server: the version, and the number of its
--                     other rows
--   stored            the number of calls. calls, errors, retries, named, found and the buckets are weighted by the
--                     adjusted counts. Other rows without a client have only named, found and missing
--   client_ns, …      sketches of latencies as in red_1m, with the number and the bounds of the values
--   slowest, failed, typical  example traces with the duration of the callee, or else of the caller. Zeros stand for none
--   environment       that of the called span, or else that of the calling span
--   view              0 for most rows. A call through sidecars has two rows: 1 has the spans of the sidecars, and 2 those
--                     of their applications, with its client in workload_client. 3 is only for the list of databases:
--                     the database has answered with a span, so another row has the call to that service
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
    client_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    server_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    gap_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    slowest Tuple(duration UInt64, trace_id FixedString(16)),
    failed Tuple(duration UInt64, trace_id FixedString(16)),
    typical Tuple(duration UInt64, trace_id FixedString(16)),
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
ORDER BY (tenant, toStartOfHour(minute), client, server, connection, client_type, server_type, minute, version)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 1, non_replicated_deduplication_window = 1000,
    min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)',
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800;

-- Edges by hour, from those by minute, under versions in the same way (ADR 8). The stamp of an hour is the sum of the
-- versions of the minutes that it was made of: it is out of date as long as the minutes that count have a greater one. The
-- version with the greatest stamp counts. first and last are the earliest and the latest minute with a call, with a trace.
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
    client_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    server_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    gap_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    slowest Tuple(duration UInt64, trace_id FixedString(16)),
    failed Tuple(duration UInt64, trace_id FixedString(16)),
    typical Tuple(duration UInt64, trace_id FixedString(16)),
    first Tuple(minute UInt32, trace_id FixedString(16)),
    last Tuple(minute UInt32, trace_id FixedString(16)),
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
ORDER BY (tenant, toStartOfDay(hour), client, server, connection, client_type, server_type, hour, version)
SETTINGS index_granularity = 256, ttl_only_drop_parts = 1, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)', non_replicated_deduplication_window = 1000,
    replicated_deduplication_window_seconds = 604800;

-- Edges by day (UTC), from those by hour; the stamp is the sum of the hours' stamps.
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
    client_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    server_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    gap_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    slowest Tuple(duration UInt64, trace_id FixedString(16)),
    failed Tuple(duration UInt64, trace_id FixedString(16)),
    typical Tuple(duration UInt64, trace_id FixedString(16)),
    first Tuple(minute UInt32, trace_id FixedString(16)),
    last Tuple(minute UInt32, trace_id FixedString(16)),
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
ORDER BY (tenant, toStartOfMonth(day), client, server, connection, client_type, server_type, day, version)
SETTINGS index_granularity = 256, ttl_only_drop_parts = 1, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)', non_replicated_deduplication_window = 1000,
    replicated_deduplication_window_seconds = 604800;

-- How far the rollup of edges has come. It has the spans that arrived before `watermark`, in the minutes before `settled`.
-- Later minutes are matched when a query asks for them.
--   counted_spans  the spans that `arrivals` announced between `counted_since` (unix milliseconds) and `watermark`. With
--                  them, the next leader can tell whether spans became visible after the last one had looked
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
ORDER BY id
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- Messages with which the collectors of a cluster share the matching of calls (ADR 7).
-- presence: `collector` takes tasks. task: the leader assigns it one, as JSON. result: its edges, or empty if it has failed.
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
TTL toDateTime(at) + INTERVAL 1 HOUR
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, min_level_for_wide_part = 1, auto_statistics_types = '',
    default_compression_codec = 'ZSTD(1)';

-- Rollups by resource, from which the topology reads busy minutes (ADR 7). They have the version of their minute in
-- `service_edges_1m`. Queries read the spans of each minute that is missing, incomplete or outdated here, so that missing rows
-- make the topology slower, but not wrong.

-- Like `service_edges_1m`, but the name of a service is the id of its resource. announced: the number of rows of this version.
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
    client_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    server_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    gap_ns Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)),
    slowest Tuple(duration UInt64, trace_id FixedString(16)),
    failed Tuple(duration UInt64, trace_id FixedString(16)),
    typical Tuple(duration UInt64, trace_id FixedString(16)),
    named Float64,
    found Float64,
    missing UInt64,
    announced UInt32
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, client, server, connection, client_type, server_type)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000,
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800,
    min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- spans, latest: the number and the last time of all spans. The columns after them describe the requests.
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
ORDER BY (tenant, minute, resource_id, service)
SETTINGS index_granularity = 1024, ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000,
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800,
    min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- The names under which databases were called, with their addresses. The service map shows an address only where a name has several.
CREATE TABLE database_names
(
    tenant LowCardinality(String),
    name String,
    day Date
)
ENGINE = ReplacingMergeTree(day)
ORDER BY (tenant, name)
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- The services that answered calls to an address, by client and day. The rollup of the service map writes them, and
-- queries assign calls without a server span to these services (docs/reference/service-map.md).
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
ORDER BY (tenant, address, day, client, service, is_messaging)
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';
