-- Series of metrics, their points and their rollups (ADR 12).

-- A series is a metric's name with its type, unit and temporality, its scope, what sent it and the attributes of its points
-- in whatever order: `series` in the tables of points is the hash of all of these. Two types or units of one name are two
-- series. service: of the resource, which is resources.id = resource_id. description: the last one that was sent. There is a
-- row for each month in which a series was seen, so that those that ended long ago are not read with the others.
-- last_point: no point of the series is later. `last_seen` is an arrival, and points can be dated up to an hour after theirs.
-- A query uses the projection only if it has the same aggregates: see `ALL_METRICS` in the query service.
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
    -- The start times of a cumulative series. If they differ, it has restarted or has several writers.
    first_start SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    last_start SimpleAggregateFunction(max, DateTime64(3, 'UTC')),
    PROJECTION by_metric
    (
        SELECT tenant, metric, type, unit, temporality, monotonic, min(first_seen), max(last_seen), argMax(description, last_seen)
        GROUP BY tenant, metric, type, unit, temporality, monotonic
    )
)
ENGINE = AggregatingMergeTree
PARTITION BY toYYYYMM(last_seen)
ORDER BY (tenant, metric, series)
SETTINGS non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800, deduplicate_merge_projection_mode = 'rebuild',
    lightweight_mutation_projection_mode = 'drop';

-- Metrics of which there are as many series as may be (`max_series`): further ones are refused. The collector writes here, as
-- often as that changes; the last row of a metric counts.
-- services: those whose new series a full metric refuses. If it is empty, all services are refused.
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

-- Points that were refused, because their metric had as many series as may be.
-- inserter is empty in new rows. ClickHouse cannot remove a column from the key.
CREATE TABLE metric_refused
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    hour DateTime('UTC'),
    inserter String,
    points UInt64
)
ENGINE = SummingMergeTree
ORDER BY (tenant, metric, hour, inserter)
SETTINGS non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000,
    replicated_deduplication_window_seconds = 604800;

-- Points of gauges and sums. value is Prometheus' stale marker (the NaN 0x7ff0000000000002) where nothing was recorded
-- (flags & 1); integer is set where one was sent, because not every integer is a double. started is 1970 where none was sent.
CREATE TABLE metric_numbers
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    value Float64 CODEC(Delta(8), ZSTD(1)),
    integer Nullable(Int64) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    exemplars Array(Tuple(ts DateTime64(3, 'UTC'), value Float64, trace_id String, span_id String, attributes Array(Tuple(key String, value String)))) CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000,
    vertical_merge_algorithm_min_rows_to_activate = 1, vertical_merge_algorithm_min_columns_to_activate = 1,
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800;

-- Points of histograms with bounds of their own: counts has one more than bounds has, or both are empty.
CREATE TABLE metric_histograms
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    count UInt64 CODEC(Delta, ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    bounds Array(Float64) CODEC(ZSTD(1)),
    counts Array(UInt64) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    exemplars Array(Tuple(ts DateTime64(3, 'UTC'), value Float64, trace_id String, span_id String, attributes Array(Tuple(key String, value String)))) CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000,
    vertical_merge_algorithm_min_rows_to_activate = 1, vertical_merge_algorithm_min_columns_to_activate = 1,
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800;

-- Points of exponential histograms: bucket i of a side, counted from 0, holds the magnitudes in
-- (base^(offset + i), base^(offset + i + 1)] with base = 2^(2^-scale).
CREATE TABLE metric_exponential_histograms
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    count UInt64 CODEC(Delta, ZSTD(1)),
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
    exemplars Array(Tuple(ts DateTime64(3, 'UTC'), value Float64, trace_id String, span_id String, attributes Array(Tuple(key String, value String)))) CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000,
    vertical_merge_algorithm_min_rows_to_activate = 1, vertical_merge_algorithm_min_columns_to_activate = 1,
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800;

-- Points of summaries, whose quantiles cannot be added up.
CREATE TABLE metric_summaries
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    count UInt64 CODEC(Delta, ZSTD(1)),
    sum Float64 CODEC(ZSTD(1)),
    quantiles Array(Tuple(quantile Float64, value Float64)) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1))
)
ENGINE = MergeTree
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, toStartOfHour(ts), series, ts)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000,
    vertical_merge_algorithm_min_rows_to_activate = 1, vertical_merge_algorithm_min_columns_to_activate = 1,
    replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800;

-- The hours for which points have arrived, and when the last of them did, by the clock of the database. An hour is named by
-- its end, as the windows of PromQL are: 10:00 has the points after 9:00, up to and including 10:00.
CREATE TABLE metric_arrivals
(
    tenant LowCardinality(String),
    until DateTime('UTC'),
    arrived SimpleAggregateFunction(max, DateTime64(3, 'UTC')) DEFAULT now64(3, 'UTC')
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, until);

-- Which hours and days are there: `seen` is up to when what arrived is in them. A later row of one replaces it.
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

-- What a series had in (until - 5 min, until]: a later row of the same window replaces it (FINAL). count, sum, min and max
-- are of the values that are numbers; first and last too, at their instants, with the start that each counts from. What a
-- cumulative series gained from the first to the last of them is kept twice, because PromQL and the native queries tell
-- restarts by different rules: increase is PromQL's, added is the native one, null where no point after the first says
-- anything. Of a delta series sum is what was gained. Sketches (ADR 4) are of gauges and of sums
-- that may fall: bucket i holds the magnitudes in (2^(i/32), 2^((i+1)/32)], -32768 holds zeros.
CREATE TABLE metric_numbers_5m
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    until DateTime('UTC') CODEC(DoubleDelta, ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    count UInt64 CODEC(ZSTD(1)),
    sum Float64 CODEC(ZSTD(1)),
    min Float64 CODEC(ZSTD(1)),
    max Float64 CODEC(ZSTD(1)),
    first_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    first_started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    first Float64 CODEC(Gorilla, ZSTD(1)),
    last_ts DateTime64(3, 'UTC') CODEC(DoubleDelta, ZSTD(1)),
    last_started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    last Float64 CODEC(Gorilla, ZSTD(1)),
    increase Float64 CODEC(ZSTD(1)),
    added Nullable(Float64) CODEC(ZSTD(1)),
    positive Map(Int16, Float64) CODEC(ZSTD(1)),
    negative Map(Int16, Float64) CODEC(ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(until)
ORDER BY (tenant, metric, series, until)
SETTINGS ttl_only_drop_parts = 1;

CREATE TABLE metric_numbers_1h AS metric_numbers_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(until)
ORDER BY (tenant, metric, series, until)
SETTINGS ttl_only_drop_parts = 1;

CREATE TABLE metric_numbers_1d AS metric_numbers_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(until)
ORDER BY (tenant, metric, series, until)
SETTINGS ttl_only_drop_parts = 1;

-- What a cumulative counter had in each minute of (until - 1 h, until], as arrays of sixty, so that growth over whole minutes
-- is read without a look at the points. A later row of the same hour replaces it. samples: how many, of which the
-- first and the last were taken so many milliseconds after the minute began; zeros where there is none. first_ts, last_ts:
-- of the hour; first_started: since when its first sample counts. Where a counter began anew within the hour, the sample
-- before lies in the minute lost_in and had the value lost, and the one that began anew lies in the minute restarted_in.
-- is_finite: whether all values are; growth of others has to be computed from the points.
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
ORDER BY (tenant, metric, until, series)
SETTINGS index_granularity = 256, ttl_only_drop_parts = 1;

-- Histograms of which the points are left out that others say all of: of a cumulative series and a window of five
-- minutes, an hour or a day those between the first and the last one that are no restart; the last one kept stands for them,
-- and `points` is how many it stands for, itself included. Points of a delta series are added up by window and by bounds or scale,
-- and lie at its end, a millisecond apart. A later row of the same instant replaces it.
CREATE TABLE metric_histograms_5m
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    count UInt64 CODEC(Delta, ZSTD(1)),
    points UInt32 CODEC(ZSTD(1)),
    sum Nullable(Float64) CODEC(ZSTD(1)),
    min Nullable(Float64) CODEC(ZSTD(1)),
    max Nullable(Float64) CODEC(ZSTD(1)),
    bounds Array(Float64) CODEC(ZSTD(1)),
    counts Array(UInt64) CODEC(ZSTD(1)),
    version DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1;

CREATE TABLE metric_histograms_1h AS metric_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1;

CREATE TABLE metric_histograms_1d AS metric_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1;

CREATE TABLE metric_exponential_histograms_5m
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64 CODEC(ZSTD(1)),
    ts DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    started DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1)),
    count UInt64 CODEC(Delta, ZSTD(1)),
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
    version DateTime64(3, 'UTC') CODEC(Delta, ZSTD(1))
)
ENGINE = ReplacingMergeTree(version)
PARTITION BY toDate(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1;

CREATE TABLE metric_exponential_histograms_1h AS metric_exponential_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1;

CREATE TABLE metric_exponential_histograms_1d AS metric_exponential_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1;

-- What query services have learned about resources whose series would merge in PromQL. It decides their labels.
-- family: a kind of sender and a job. type: what was seen. keys: of attributes, as a JSON array.
CREATE TABLE metric_identities
(
    tenant LowCardinality(String),
    family String,
    type LowCardinality(String),
    keys String,
    learned DateTime('UTC') DEFAULT now()
)
ENGINE = ReplacingMergeTree(learned)
ORDER BY (tenant, family, type, keys)
SETTINGS min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- The series that several processes write. After `since`, in unix milliseconds, their rollups have merged points.
-- A row expires with the last of these rollups, which ends at `rolled`.
CREATE TABLE metric_writers
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64,
    since SimpleAggregateFunction(min, Int64),
    rolled SimpleAggregateFunction(max, DateTime('UTC'))
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, metric, series);
