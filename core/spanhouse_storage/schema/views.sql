-- Views. They store nothing, so each upgrade creates them anew.

CREATE MATERIALIZED VIEW red_1h_mv TO red_1h AS
SELECT tenant, toStartOfHour(minute, 'UTC')::DateTime('UTC') AS hour, service, operation, kind, entry, spans, truncated,
    requests, errors, duration_sum, duration_min, duration_max, buckets, first_seen, last_seen, client_errors,
    environment, class, request, workload, graphql_errors, entry_type, implied_errors, declared, failed_buckets,
    corrections
FROM red_1m;

CREATE MATERIALIZED VIEW red_1d_mv TO red_1d AS
SELECT tenant, toStartOfDay(hour, 'UTC')::DateTime('UTC') AS day, service, operation, kind, entry, spans, truncated,
    requests, errors, duration_sum, duration_min, duration_max, buckets, first_seen, last_seen, client_errors,
    environment, class, request, workload, graphql_errors, entry_type, implied_errors, declared, failed_buckets,
    corrections
FROM red_1h;

CREATE MATERIALIZED VIEW database_names_mv TO database_names AS
SELECT tenant, server::String AS name, toDate(max(minute)) AS day FROM service_edges_1m WHERE server_type = 'database' GROUP BY tenant, name;

-- The rows that activate the versions of edges.
CREATE VIEW edge_versions_1m AS
SELECT tenant, minute, stamp, version FROM service_edges_1m WHERE client = '' AND server = '' AND stamp > 0;

CREATE VIEW edge_versions_1h AS
SELECT tenant, hour, stamp, version FROM service_edges_1h WHERE client = '' AND server = '' AND stamp > 0;

CREATE VIEW edge_versions_1d AS
SELECT tenant, day, stamp, version FROM service_edges_1d WHERE client = '' AND server = '' AND stamp > 0;

-- For users' own queries and grants.
CREATE VIEW all_spans AS
SELECT * FROM spans_v2;

-- What is stored, under the tables and columns of the OpenTelemetry Collector's ClickHouse exporter, so that dashboards and
-- queries that are made for its schema work on a ClickHouse server. Views only: an insert does not know of them.
--
-- Tenant is a column that the exporter does not have. Spanhouse's own data are left out.
CREATE VIEW otel_traces AS
SELECT
    s.start AS Timestamp,
    lower(hex(s.trace_id)) AS TraceId,
    lower(hex(s.span_id)) AS SpanId,
    if(s.parent_span_id = toFixedString('', 8), '', lower(hex(s.parent_span_id))) AS ParentSpanId,
    s.trace_state::String AS TraceState,
    s.name AS SpanName,
    initcap(s.kind::String)::LowCardinality(String) AS SpanKind,
    s.service AS ServiceName,
    r.attributes::Map(LowCardinality(String), String) AS ResourceAttributes,
    s.scope_name::String AS ScopeName,
    s.scope_version::String AS ScopeVersion,
    s.attributes AS SpanAttributes,
    s.duration AS Duration,
    initcap(s.status::String)::LowCardinality(String) AS StatusCode,
    s.status_message AS StatusMessage,
    arrayMap(e -> (fromUnixTimestamp64Nano(e.time::Int64, 'UTC'), e.name, e.attributes), s.events)::Array(Tuple(Timestamp DateTime64(9, 'UTC'), Name LowCardinality(String), Attributes Map(LowCardinality(String), String))) AS Events,
    arrayMap(l -> (lower(hex(l.trace_id)), lower(hex(l.span_id)), l.trace_state, l.attributes), s.links)::Array(Tuple(TraceId String, SpanId String, TraceState String, Attributes Map(LowCardinality(String), String))) AS Links,
    s.tenant AS Tenant
FROM
(
    SELECT *, ts AS start FROM spans_v2 WHERE clock_offset = 0 OR bitTest(marks, 0)
    UNION ALL
    SELECT *, ts + toIntervalNanosecond(clock_offset) AS start FROM spans_v2
    WHERE toDate(ts) IN (SELECT toDate(minute) FROM long_spans) AND clock_offset != 0 AND NOT bitTest(marks, 0)
) AS s
LEFT ANY JOIN (SELECT tenant, id, any(attributes) AS attributes FROM resources GROUP BY tenant, id) AS r ON s.tenant = r.tenant AND s.resource_id = r.id
WHERE s.tenant != '_spanhouse' AND s.tenant IN (SELECT tenant FROM resources);

-- Where the spans of a trace lie; several rows of a trace are as good as one.
CREATE VIEW otel_traces_trace_id_ts AS
SELECT
    lower(hex(trace_id)) AS TraceId,
    first AS Start,
    last AS End,
    tenant AS Tenant
FROM trace_index
WHERE tenant != '_spanhouse';

-- What the views of points have in common: a row a series. Of a scope only the name is kept, of exemplars no attributes.
CREATE VIEW otel_metrics_series AS
SELECT
    s.tenant AS tenant,
    s.metric AS metric,
    s.series AS series,
    s.type AS type,
    r.attributes::Map(LowCardinality(String), String) AS ResourceAttributes,
    r.schema_url AS ResourceSchemaUrl,
    s.scope_name AS ScopeName,
    '' AS ScopeVersion,
    map()::Map(LowCardinality(String), String) AS ScopeAttributes,
    s.service::LowCardinality(String) AS ServiceName,
    s.description AS MetricDescription,
    s.unit AS MetricUnit,
    s.attributes::Map(LowCardinality(String), String) AS Attributes,
    s.temporality::Int32 AS AggregationTemporality,
    s.monotonic AS IsMonotonic
FROM
(
    SELECT
        tenant, metric, series, any(type) AS type, any(resource_id) AS resource_id, any(scope_name) AS scope_name, any(service) AS service,
        anyLast(description) AS description, any(unit) AS unit, any(attributes) AS attributes, any(temporality) AS temporality, any(monotonic) AS monotonic
    FROM metric_series
    WHERE tenant != '_spanhouse'
    GROUP BY tenant, metric, series
) AS s
LEFT ANY JOIN (SELECT tenant, id, any(attributes) AS attributes, any(schema_url) AS schema_url FROM resources GROUP BY tenant, id) AS r ON s.tenant = r.tenant AND s.resource_id = r.id;

CREATE VIEW otel_metrics_gauge AS
SELECT
    s.ResourceAttributes, s.ResourceSchemaUrl, s.ScopeName, s.ScopeVersion, s.ScopeAttributes, s.ServiceName, p.metric AS MetricName, s.MetricDescription, s.MetricUnit, s.Attributes,
    p.started AS StartTimeUnix,
    p.ts AS TimeUnix,
    p.value AS Value,
    arrayMap(e -> (map(), e.ts, e.value, lower(hex(e.span_id)), lower(hex(e.trace_id))), p.exemplars)::Array(Tuple(FilteredAttributes Map(LowCardinality(String), String), TimeUnix DateTime64(3, 'UTC'), Value Float64, SpanId String, TraceId String)) AS Exemplars,
    p.flags AS Flags,
    p.tenant AS Tenant
FROM metric_numbers AS p
INNER JOIN otel_metrics_series AS s ON p.tenant = s.tenant AND p.metric = s.metric AND p.series = s.series
WHERE s.type = 'gauge';

CREATE VIEW otel_metrics_sum AS
SELECT
    s.ResourceAttributes, s.ResourceSchemaUrl, s.ScopeName, s.ScopeVersion, s.ScopeAttributes, s.ServiceName, p.metric AS MetricName, s.MetricDescription, s.MetricUnit, s.Attributes,
    p.started AS StartTimeUnix,
    p.ts AS TimeUnix,
    p.value AS Value,
    arrayMap(e -> (map(), e.ts, e.value, lower(hex(e.span_id)), lower(hex(e.trace_id))), p.exemplars)::Array(Tuple(FilteredAttributes Map(LowCardinality(String), String), TimeUnix DateTime64(3, 'UTC'), Value Float64, SpanId String, TraceId String)) AS Exemplars,
    s.AggregationTemporality,
    s.IsMonotonic,
    p.flags AS Flags,
    p.tenant AS Tenant
FROM metric_numbers AS p
INNER JOIN otel_metrics_series AS s ON p.tenant = s.tenant AND p.metric = s.metric AND p.series = s.series
WHERE s.type = 'sum';

CREATE VIEW otel_metrics_histogram AS
SELECT
    s.ResourceAttributes, s.ResourceSchemaUrl, s.ScopeName, s.ScopeVersion, s.ScopeAttributes, s.ServiceName, p.metric AS MetricName, s.MetricDescription, s.MetricUnit, s.Attributes,
    p.started AS StartTimeUnix,
    p.ts AS TimeUnix,
    p.count AS Count,
    ifNull(p.sum, 0) AS Sum,
    p.counts AS BucketCounts,
    p.bounds AS ExplicitBounds,
    arrayMap(e -> (map(), e.ts, e.value, lower(hex(e.span_id)), lower(hex(e.trace_id))), p.exemplars)::Array(Tuple(FilteredAttributes Map(LowCardinality(String), String), TimeUnix DateTime64(3, 'UTC'), Value Float64, SpanId String, TraceId String)) AS Exemplars,
    ifNull(p.min, 0) AS Min,
    ifNull(p.max, 0) AS Max,
    s.AggregationTemporality,
    p.flags AS Flags,
    p.tenant AS Tenant
FROM metric_histograms AS p
INNER JOIN otel_metrics_series AS s ON p.tenant = s.tenant AND p.metric = s.metric AND p.series = s.series;

CREATE VIEW otel_metrics_exponential_histogram AS
SELECT
    s.ResourceAttributes, s.ResourceSchemaUrl, s.ScopeName, s.ScopeVersion, s.ScopeAttributes, s.ServiceName, p.metric AS MetricName, s.MetricDescription, s.MetricUnit, s.Attributes,
    p.started AS StartTimeUnix,
    p.ts AS TimeUnix,
    p.count AS Count,
    ifNull(p.sum, 0) AS Sum,
    p.scale AS Scale,
    p.zero_count AS ZeroCount,
    p.positive_offset AS PositiveOffset,
    p.positive_counts AS PositiveBucketCounts,
    p.negative_offset AS NegativeOffset,
    p.negative_counts AS NegativeBucketCounts,
    arrayMap(e -> (map(), e.ts, e.value, lower(hex(e.span_id)), lower(hex(e.trace_id))), p.exemplars)::Array(Tuple(FilteredAttributes Map(LowCardinality(String), String), TimeUnix DateTime64(3, 'UTC'), Value Float64, SpanId String, TraceId String)) AS Exemplars,
    ifNull(p.min, 0) AS Min,
    ifNull(p.max, 0) AS Max,
    s.AggregationTemporality,
    p.flags AS Flags,
    p.tenant AS Tenant
FROM metric_exponential_histograms AS p
INNER JOIN otel_metrics_series AS s ON p.tenant = s.tenant AND p.metric = s.metric AND p.series = s.series;

CREATE VIEW otel_metrics_summary AS
SELECT
    s.ResourceAttributes, s.ResourceSchemaUrl, s.ScopeName, s.ScopeVersion, s.ScopeAttributes, s.ServiceName, p.metric AS MetricName, s.MetricDescription, s.MetricUnit, s.Attributes,
    p.started AS StartTimeUnix,
    p.ts AS TimeUnix,
    p.count AS Count,
    p.sum AS Sum,
    p.quantiles::Array(Tuple(Quantile Float64, Value Float64)) AS ValueAtQuantiles,
    p.flags AS Flags,
    p.tenant AS Tenant
FROM metric_summaries AS p
INNER JOIN otel_metrics_series AS s ON p.tenant = s.tenant AND p.metric = s.metric AND p.series = s.series;
