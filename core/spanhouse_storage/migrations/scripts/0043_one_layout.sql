-- The native module fills these columns. Stored spans get them from their own attributes whenever they are read or
-- merged, so nothing is rewritten now. The expressions repeat outcome.rs, requests.rs and routes.rs of release 0.6.0.
-- They see no other spans, so a GraphQL operation keeps its name instead of giving it to the request around it.
ALTER TABLE spans_v2
    ADD COLUMN IF NOT EXISTS client_error UInt16 DEFAULT multiIf(
        kind != 'server', 0,
        match(if(attributes['http.response.status_code'] != '', attributes['http.response.status_code'], attributes['http.status_code']), '^4[0-9][0-9]$'),
            toUInt16OrZero(if(attributes['http.response.status_code'] != '', attributes['http.response.status_code'], attributes['http.status_code'])),
        transform(
            upper(multiIf(
                attributes['rpc.response.status_code'] != '', attributes['rpc.response.status_code'],
                attributes['rpc.grpc.status_code'] != '', attributes['rpc.grpc.status_code'],
                attributes['rpc.status_code'])),
            ['3', 'INVALID_ARGUMENT', '5', 'NOT_FOUND', '6', 'ALREADY_EXISTS', '7', 'PERMISSION_DENIED', '8',
                'RESOURCE_EXHAUSTED', '9', 'FAILED_PRECONDITION', '10', 'ABORTED', '11', 'OUT_OF_RANGE', '16',
                'UNAUTHENTICATED'],
            [400, 400, 404, 404, 409, 409, 403, 403, 429, 429, 400, 400, 409, 409, 400, 400, 401, 401],
            0)) CODEC(ZSTD(1)),
    ADD COLUMN IF NOT EXISTS request LowCardinality(String) DEFAULT multiIf(
        kind IN ('client', 'producer'), '',
        attributes['graphql.operation.type'] != '' OR attributes['graphql.operation.name'] != '',
            trimBoth(concat(lower(attributes['graphql.operation.type']), ' ', attributes['graphql.operation.name'])),
        startsWith(name, 'GraphQL Query'), name::String,
        kind != 'server' OR bitTest(marks, 4), '',
        NOT (match(name, '^(HTTP )?[A-Z]+$') OR match(name, '^(HTTP )?[A-Z]+ /') AND NOT endsWith(attributes['http.route'], '*')
            OR name = concat(extract(name::String, '^(?:HTTP )?([A-Z]+)'), ' ', attributes['http.route'])), '',
        match(attributes['http.route'], '^\\^|\\$$|\\\\Z$|\\(\\?P?<|(?:^|/)\\([.\\[\\\\]'),
            concat(extract(name::String, '^(?:HTTP )?([A-Z]+)'), ' /', replaceRegexpAll(
                replaceRegexpAll(
                    attributes['http.route'],
                    '(?:\\((?:\\?P?<(\\w+)>)?(?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\]|\\((?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\]|\\((?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\]|\\((?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\])*\\))*\\))*\\))*\\)|\\[(?:\\\\.|[^\\\\\\]])*\\]|\\\\[dwS]|\\.[*+])(?:[?*+]|\\{[\\d,]+\\})*',
                    '{\\1}'),
                '^\\^?/|\\\\Z|[$?\\\\^]', '')),
        endsWith(name, attributes['http.route']), '',
        concat(extract(name::String, '^(?:HTTP )?([A-Z]+)'), ' ', attributes['http.route']));

ALTER TABLE important_spans
    ADD COLUMN IF NOT EXISTS client_error UInt16 DEFAULT multiIf(
        kind != 'server', 0,
        match(if(attributes['http.response.status_code'] != '', attributes['http.response.status_code'], attributes['http.status_code']), '^4[0-9][0-9]$'),
            toUInt16OrZero(if(attributes['http.response.status_code'] != '', attributes['http.response.status_code'], attributes['http.status_code'])),
        transform(
            upper(multiIf(
                attributes['rpc.response.status_code'] != '', attributes['rpc.response.status_code'],
                attributes['rpc.grpc.status_code'] != '', attributes['rpc.grpc.status_code'],
                attributes['rpc.status_code'])),
            ['3', 'INVALID_ARGUMENT', '5', 'NOT_FOUND', '6', 'ALREADY_EXISTS', '7', 'PERMISSION_DENIED', '8',
                'RESOURCE_EXHAUSTED', '9', 'FAILED_PRECONDITION', '10', 'ABORTED', '11', 'OUT_OF_RANGE', '16',
                'UNAUTHENTICATED'],
            [400, 400, 404, 404, 409, 409, 403, 403, 429, 429, 400, 400, 409, 409, 400, 400, 401, 401],
            0)) CODEC(ZSTD(1)),
    ADD COLUMN IF NOT EXISTS request LowCardinality(String) DEFAULT multiIf(
        kind IN ('client', 'producer'), '',
        attributes['graphql.operation.type'] != '' OR attributes['graphql.operation.name'] != '',
            trimBoth(concat(lower(attributes['graphql.operation.type']), ' ', attributes['graphql.operation.name'])),
        startsWith(name, 'GraphQL Query'), name::String,
        kind != 'server' OR bitTest(marks, 4), '',
        NOT (match(name, '^(HTTP )?[A-Z]+$') OR match(name, '^(HTTP )?[A-Z]+ /') AND NOT endsWith(attributes['http.route'], '*')
            OR name = concat(extract(name::String, '^(?:HTTP )?([A-Z]+)'), ' ', attributes['http.route'])), '',
        match(attributes['http.route'], '^\\^|\\$$|\\\\Z$|\\(\\?P?<|(?:^|/)\\([.\\[\\\\]'),
            concat(extract(name::String, '^(?:HTTP )?([A-Z]+)'), ' /', replaceRegexpAll(
                replaceRegexpAll(
                    attributes['http.route'],
                    '(?:\\((?:\\?P?<(\\w+)>)?(?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\]|\\((?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\]|\\((?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\]|\\((?:\\\\.|\\[(?:\\\\.|[^\\\\\\]])*\\]|[^()\\[\\\\])*\\))*\\))*\\))*\\)|\\[(?:\\\\.|[^\\\\\\]])*\\]|\\\\[dwS]|\\.[*+])(?:[?*+]|\\{[\\d,]+\\})*',
                    '{\\1}'),
                '^\\^?/|\\\\Z|[$?\\\\^]', '')),
        endsWith(name, attributes['http.route']), '',
        concat(extract(name::String, '^(?:HTTP )?([A-Z]+)'), ' ', attributes['http.route']));

-- The steps in one_layout/ have moved the rows of these tables.
DROP TABLE IF EXISTS all_spans;
DROP TABLE IF EXISTS edge_minutes SYNC SETTINGS max_table_size_to_drop = 0;
DROP TABLE IF EXISTS edge_hours SYNC;
DROP TABLE IF EXISTS edge_days SYNC;
DROP TABLE IF EXISTS displaced_spans SYNC;
DROP TABLE IF EXISTS spans SYNC SETTINGS max_table_size_to_drop = 0;
DROP TABLE IF EXISTS call_halves SYNC SETTINGS max_table_size_to_drop = 0;

-- Corrections of spans whose relatives were in other segments. Stored spans stay as they are.
ALTER TABLE spans_v2 ADD COLUMN IF NOT EXISTS seeks UInt16 CODEC(ZSTD(1)), ADD COLUMN IF NOT EXISTS counting UInt32 CODEC(ZSTD(1));
ALTER TABLE spans_v2 MODIFY SETTING finished_mutations_to_keep = 1;

-- Wider merges rewrite a span less often (ADR 2).
ALTER TABLE spans_v2 MODIFY SETTING merge_selector_base = 30;
ALTER TABLE important_spans ADD COLUMN IF NOT EXISTS seeks UInt16 CODEC(ZSTD(1)), ADD COLUMN IF NOT EXISTS counting UInt32 CODEC(ZSTD(1));
ALTER TABLE arrivals MODIFY COLUMN spans Int32, MODIFY COLUMN call_spans Int32, ADD COLUMN IF NOT EXISTS seeks UInt16;
CREATE TABLE IF NOT EXISTS corrections
(
    id UInt8,
    number UInt64,
    tenant String,
    plan String CODEC(ZSTD(1)),
    watermark Int64
)
ENGINE = ReplacingMergeTree(number)
ORDER BY id
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1,
    non_replicated_deduplication_window = 1000, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

-- Pinned traces outlive the other copies of their day.
ALTER TABLE important_spans ADD COLUMN IF NOT EXISTS is_pinned UInt8;
ALTER TABLE important_logs ADD COLUMN IF NOT EXISTS is_pinned UInt8;
ALTER TABLE log_resources ADD COLUMN IF NOT EXISTS is_pinned SimpleAggregateFunction(max, UInt8);
ALTER TABLE important_spans MODIFY SETTING ttl_only_drop_parts = 0;
ALTER TABLE important_logs MODIFY SETTING ttl_only_drop_parts = 0;
ALTER TABLE important_traces MODIFY SETTING ttl_only_drop_parts = 0;

-- Series with several writers.
ALTER TABLE metric_series ADD COLUMN IF NOT EXISTS first_start SimpleAggregateFunction(min, DateTime64(3, 'UTC')),
    ADD COLUMN IF NOT EXISTS last_start SimpleAggregateFunction(max, DateTime64(3, 'UTC'));
CREATE TABLE IF NOT EXISTS metric_writers
(
    tenant LowCardinality(String),
    metric LowCardinality(String),
    series UInt64,
    since SimpleAggregateFunction(min, Int64),
    rolled SimpleAggregateFunction(max, DateTime('UTC'))
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, metric, series)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1;

-- The durations of failed spans, and the number of corrections.
ALTER TABLE red_1d ADD COLUMN IF NOT EXISTS failed_buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    ADD COLUMN IF NOT EXISTS corrections SimpleAggregateFunction(sum, UInt64);
ALTER TABLE red_1h ADD COLUMN IF NOT EXISTS failed_buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    ADD COLUMN IF NOT EXISTS corrections SimpleAggregateFunction(sum, UInt64);
ALTER TABLE red_1m ADD COLUMN IF NOT EXISTS failed_buckets SimpleAggregateFunction(sumMap, Map(Int16, Float64)),
    ADD COLUMN IF NOT EXISTS corrections SimpleAggregateFunction(sum, UInt64);
