-- Points of gauges and sums by five minutes, hour and day (docs/adr/0014).

-- Until which hour points have come, and when the last of them did. The hours of metrics end where they are told and begin
-- just after the one before ended, as the windows of PromQL do: 10:00 has what was measured after 9:00, 10:00 included, in
-- milliseconds as points have them.
CREATE TABLE IF NOT EXISTS metric_arrivals
(
    tenant LowCardinality(String),
    until DateTime('UTC'),
    arrived SimpleAggregateFunction(max, DateTime64(3, 'UTC'))
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, until)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1;

CREATE MATERIALIZED VIEW IF NOT EXISTS metric_arrivals_mv TO metric_arrivals AS
SELECT tenant, toDateTime(hour * 3600, 'UTC') AS until, now64(3, 'UTC') AS arrived
FROM
(
    SELECT DISTINCT tenant, arrayJoin(arrayDistinct(arrayMap(t -> intDiv(intDiv(t, 1000000) + 3599999, 3600000), arrayFilter(t -> t BETWEEN received_at - 30 * 86400 * 1000000000 AND received_at + 3600 * 1000000000, arrayConcat(numbers.time_unix_nano, histograms.time_unix_nano, exponential_histograms.time_unix_nano, summaries.time_unix_nano))))) AS hour
    FROM metrics_in
);

-- Which hours and days are there: `seen` is up to when what arrived is in them. A later row of one replaces it.
CREATE TABLE IF NOT EXISTS metric_rolled
(
    tenant LowCardinality(String),
    seconds UInt32,
    until DateTime('UTC'),
    seen DateTime64(3, 'UTC'),
    published DateTime64(3, 'UTC') DEFAULT now64(3, 'UTC')
)
ENGINE = ReplacingMergeTree(published)
ORDER BY (tenant, seconds, until)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1;

-- What a series had in (until - 5 min, until]: a later row of the same window replaces it (FINAL). count, sum, min and max
-- are of the values that are numbers; first and last too, at their instants, with the start that each counts from. What a
-- cumulative series gained from the first to the last of them is kept twice, because PromQL and the native queries tell
-- restarts by different rules: increase is PromQL's, added is the native one, null where no point after the first says
-- anything (docs/adr/0014). Of a delta series sum is what was gained. Sketches (docs/adr/0004) are of gauges and of sums
-- that may fall: bucket i holds the magnitudes in (2^(i/32), 2^((i+1)/32)], -32768 holds zeros.
CREATE TABLE IF NOT EXISTS metric_numbers_5m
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
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS metric_numbers_1h AS metric_numbers_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(until)
ORDER BY (tenant, metric, series, until)
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS metric_numbers_1d AS metric_numbers_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(until)
ORDER BY (tenant, metric, series, until)
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

-- What a cumulative counter had in each minute of (until - 1 h, until], as arrays of sixty, so that growth over whole minutes
-- is read without a look at the points (docs/adr/0023). A later row of the same hour replaces it. samples: how many, of which the
-- first and the last were taken so many milliseconds after the minute began; zeros where there is none. first_ts, last_ts:
-- of the hour; first_started: since when its first sample counts. Where a counter began anew within the hour, the sample
-- before lies in the minute lost_in and had the value lost, and the one that began anew lies in the minute restarted_in.
-- is_finite: whether all values are; growth of others has to be computed from the points.
CREATE TABLE IF NOT EXISTS metric_numbers_1m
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
SETTINGS index_granularity = 256, ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

-- Histograms of which the points are left out that others say all of (docs/adr/0014): of a cumulative series and a window of five
-- minutes, an hour or a day those between the first and the last one that are no restart; the last one kept stands for them,
-- and `points` is how many it stands for, itself included. Points of a delta series are added up by window and by bounds or scale,
-- and lie at its end, a millisecond apart. A later row of the same instant replaces it.
CREATE TABLE IF NOT EXISTS metric_histograms_5m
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
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS metric_histograms_1h AS metric_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS metric_histograms_1d AS metric_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS metric_exponential_histograms_5m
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
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS metric_exponential_histograms_1h AS metric_exponential_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYYYYMM(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS metric_exponential_histograms_1d AS metric_exponential_histograms_5m
ENGINE = ReplacingMergeTree(version)
PARTITION BY toYear(ts)
ORDER BY (tenant, metric, series, ts)
SETTINGS ttl_only_drop_parts = 1, fsync_after_insert = 1, fsync_part_directory = 1;
