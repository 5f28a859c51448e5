-- Long spans count when they end, nested SERVER spans are one request, and only operations that send messages call a queue.
-- Rows that were stored before stay as they are.

-- The minutes in which long spans started, and those in which they count. A query that selects spans by their start finds them here.
CREATE TABLE IF NOT EXISTS long_spans
(
    tenant LowCardinality(String),
    start_minute DateTime('UTC'),
    minute DateTime('UTC')
)
ENGINE = ReplacingMergeTree
PARTITION BY toDate(minute)
ORDER BY (tenant, minute, start_minute)
SETTINGS ttl_only_drop_parts = 1, non_replicated_deduplication_window = 10000, replicated_deduplication_window = 10000, replicated_deduplication_window_seconds = 604800, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE MATERIALIZED VIEW IF NOT EXISTS long_spans_mv TO long_spans AS
SELECT DISTINCT tenant, toStartOfMinute(ts + toIntervalNanosecond(clock_offset))::DateTime('UTC') AS start_minute, toStartOfMinute(ts)::DateTime('UTC') AS minute
FROM spans
WHERE clock_offset != 0 AND NOT bitTest(marks, 0);

-- first and root have the starts of spans. last and day have their `ts`. ended leaves out a span without a time that is its own parent:
-- that is a part of a Zipkin span, whose arrival must not lengthen the trace. So ended can be before first.
ALTER TABLE trace_index_mv MODIFY QUERY
WITH ts + toIntervalNanosecond(if(bitTest(marks, 0), 0, clock_offset)) AS start
SELECT
    tenant,
    toDate(ts) AS day,
    trace_id,
    min(start) AS first,
    max(ts) AS last,
    maxIf(start + toIntervalNanosecond(if(start < ts, duration, least(duration, 30 * 86400 * 1000000000))), NOT (bitTest(marks, 0) AND parent_span_id = span_id)) AS ended,
    count() AS spans,
    countIf(status = 'error') AS errors,
    countIf(bitAnd(marks, 3) != 0) AS corrected,
    countIf(bitAnd(marks, 8) != 0) AS truncated,
    min((parent_span_id != toFixedString('', 8), start, span_id, service::String, name::String)) AS root,
    groupUniqArray(service::String) AS services
FROM spans
GROUP BY tenant, day, trace_id;

ALTER TABLE red_1m_mv MODIFY QUERY
WITH least(duration, 30 * 86400 * 1000000000) AS took
SELECT
    tenant,
    toStartOfMinute(ts)::DateTime('UTC') AS minute,
    service,
    name AS operation,
    kind,
    (kind IN ('server', 'consumer') OR parent_span_id = toFixedString('', 8)) AND NOT bitTest(marks, 4) AS entry,
    count() AS spans,
    countIf(bitAnd(marks, 8) != 0) AS truncated,
    sum(adjusted_count) AS requests,
    sumIf(adjusted_count, status = 'error' OR bitTest(marks, 5)) AS errors,
    sum(took * adjusted_count) AS duration_sum,
    min(took) AS duration_min,
    max(took) AS duration_max,
    sumMap(map(if(took = 0, -32768, ceil(log2(took) * 32) - 1)::Int16, adjusted_count)) AS buckets,
    min(ts)::DateTime64(3, 'UTC') AS first_seen,
    max(ts)::DateTime64(3, 'UTC') AS last_seen
FROM spans
GROUP BY tenant, minute, service, operation, kind, entry;

-- In `call_halves`, minute is that of the span's `ts`, and ts is its start.
-- A CLIENT span whose operation neither sends nor receives, such as one that reads the length of a queue, is treated like one that
-- settles messages. The instrumentation of botocore shows an empty poll only by the missing id of a message.
ALTER TABLE callers_mv MODIFY QUERY
SELECT
    tenant,
    half.1 AS side,
    toStartOfMinute(counted_at)::DateTime('UTC') AS minute,
    half.2 AS key,
    start AS ts,
    service,
    if(receives, 'consumer', kind::String) AS kind,
    duration,
    error,
    root OR receives AS root,
    side = 'caller' AND resent NOT IN ('', '0') AS retry,
    if(side = 'caller' OR receives, peer_type, 'none') AS peer_type,
    if(side = 'caller' OR receives, peer, '') AS peer,
    trace_id,
    resource_id,
    adjusted_count,
    operation,
    if(side = 'caller', 0, own) AS related
FROM
(
    SELECT
        *,
        operation IN ('receive', 'process', 'settle') AS receives,
        multiIf(
            peer_type = 'messaging', queue,
            peer_type != 'database', if(named != '', named, address),
            named != '', concat(named, if(position(named, '@') = 0, '', '@')),
            is_local, concat(database, if(position(database, '@') = 0, '', '@')),
            concat(database, '@', address)) AS peer,
        arrayJoin(arrayConcat(
            [('caller', own)],
            multiIf(
                operation IN ('receive', 'process'), if(size = '0', [], [('callee', cityHash64(trace_id, toFixedString('', 8)))]),
                is_nested AND operation NOT IN ('create', 'settle'), [('callee', cityHash64(trace_id, parent_span_id))],
                []),
            if(operation IN ('send', 'receive', 'process') AND size != '0', arrayMap(l -> ('link', cityHash64(toFixedString(l.1, 16), toFixedString(l.2, 8))), linked), []))) AS half
    FROM
    (
        SELECT
            *,
            cityHash64(trace_id, span_id) AS own,
            parent_span_id = toFixedString('', 8) AS root,
            -- In a view its own source stands for the inserted block, here too: this looks among the spans of the same insert.
            NOT root AND cityHash64(resource_id, trace_id, parent_span_id) NOT IN (
                SELECT cityHash64(resource_id, trace_id, span_id) FROM spans WHERE kind NOT IN ('client', 'producer')) AS is_nested,
            multiIf(db != '', 'database', queue != '', 'messaging', named != '', 'service', address != '', 'external', 'none') AS peer_type,
            concat(db, if(namespace = '', '', ':'), namespace) AS database,
            address IN ('', 'localhost', '::1') OR startsWith(address, '127.') OR startsWith(address, '/') AS is_local
        FROM
        (
            SELECT
                *,
                multiIf(template != '', template, temporary, '(temporary)', destination = '', '', match(destination, '(^|[:/])(amq\\.(gen-|rabbitmq\\.reply-to)|ID:|#P2P/[QT]TMP/)|^_INBOX\\.|^AMQ\\.[0-9A-F]{16}|spring\\.gen-|\\.anonymous\\.[\\w-]{22}$|[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'), '(temporary)', destination) AS queue,
                if(broker = '' AND destination = '', 'none', transform(lower(done), ['receive', 'receive_deferred', 'receivemessage', 'poll', 'pull', 'peek', 'settle', 'ack', 'nack', 'modack', 'reject', 'complete', 'abandon', 'defer', 'dead_letter', 'deletemessage', 'deletemessagebatch', 'changemessagevisibility', 'checkpoint', 'renew_message_lock', 'accept_session', 'process', 'deliver', 'consume', 'create'], ['receive', 'receive', 'receive', 'receive', 'receive', 'receive', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'process', 'process', 'process', 'create'], 'send')) AS named_operation,
                multiIf(
                    kind = 'producer' AND named_operation IN ('receive', 'process', 'settle'), 'send',
                    kind = 'producer' OR named_operation != 'send' OR done = '', named_operation,
                    match(lower(done), '(^|[./])(send|publish|produce|enqueue|schedule|put|push|write|emit|dispatch|request|xadd)[^./]*$'), 'send',
                    match(lower(done), '(^|[./])(receive|pull|streamingpull|fetch|getrecords)[^./]*$'), 'receive',
                    queue = '', 'none',
                    'settle') AS operation,
                -- IPv6 addresses are written in their short form, and mapped ones as the IPv4 addresses that they are.
                if(position(host, ':') = 0, host, replaceOne(ifNull(toString(toIPv6OrNull(host)), host), '::ffff:', '')) AS address
            FROM
            (
                SELECT
                    *,
                    -- Without brackets and port.
                    if(position(host_port, ':') = 0 OR startsWith(host_port, '/'), host_port, replaceRegexpOne(host_port, '^(?:\\[([^\\]]*)\\](?::\\d*)?|([^:]*):\\d*)$', '\\1\\2')) AS host
                FROM
                (
                    SELECT
                        *,
                        if(database_attributes['db.namespace'] != '', database_attributes['db.namespace'], database_attributes['db.name']) AS namespace,
                        messaging['messaging.destination.template'] AS template,
                        'true' IN (messaging['messaging.destination.temporary'], messaging['messaging.destination.anonymous'], messaging['messaging.temp_destination']) AS temporary,
                        if(is_botocore AND NOT error AND messaging['rpc.method'] = 'ReceiveMessage' AND messaging['messaging.message.id'] = '', '0', messaging['messaging.batch.message_count']) AS size,
                        arrayFirst(name -> name != '', [messaging['messaging.operation.type'], messaging['messaging.operation'], messaging['messaging.operation.name'], messaging['rpc.method']]) AS done,
                        if(others['url.full'] != '', others['url.full'], others['http.url']) AS url,
                        if(server != '', server, arrayFirst(name -> name != '', [
                            others['net.peer.name'],
                            if(url = '', '', extract(url, '^[A-Za-z][A-Za-z0-9+.-]*://(?:[^/?#@]*@)?(\\[[^\\]]*\\]|[^/?#:]*)')), others['http.host'],
                            if(db != '', '', others['rpc.service']), if(db != '' OR position(others['rpc.method'], '/') = 0, '', splitByChar('/', others['rpc.method'])[1]),
                            if(db != '', '', others['network.peer.address']), if(db != '', '', others['net.peer.ip']),
                            if(db != '', '', others['peer.hostname']), if(db != '', '', others['upstream_cluster'])])) AS host_port
                    FROM
                    (
                        -- Most attributes are looked for only where they may be.
                        SELECT
                            *,
                            if(db = '', CAST(map(), 'Map(LowCardinality(String), String)'), attributes) AS database_attributes,
                            if(broker = '' AND destination = '', CAST(map(), 'Map(LowCardinality(String), String)'), attributes) AS messaging,
                            if(server != '', CAST(map(), 'Map(LowCardinality(String), String)'), attributes) AS others
                        FROM
                        (
                            SELECT
                                tenant, ts AS counted_at, ts + toIntervalNanosecond(if(bitTest(marks, 0), 0, clock_offset)) AS start, trace_id, span_id, parent_span_id, service, kind, duration, status = 'error' AS error, resource_id, adjusted_count, attributes,
                                position(scope_name, 'botocore') > 0 AS is_botocore,
                                if(empty(links.trace_id), [], arrayDistinct(arrayFilter(l -> length(l.1) = 16 AND length(l.2) = 8, arrayZip(links.trace_id, links.span_id)))) AS linked,
                                attributes['http.request.resend_count'] AS resent,
                                if(attributes['service.peer.name'] != '', attributes['service.peer.name'], attributes['peer.service']) AS named,
                                if(attributes['db.system.name'] != '', attributes['db.system.name'], attributes['db.system']) AS db,
                                attributes['messaging.system'] AS broker,
                                if(attributes['messaging.destination.name'] != '', attributes['messaging.destination.name'], attributes['messaging.destination']) AS destination,
                                attributes['server.address'] AS server
                            FROM spans
                            WHERE kind IN ('client', 'producer')
                        )
                    )
                )
            )
        )
    )
);

ALTER TABLE callees_mv MODIFY QUERY
SELECT
    tenant,
    'callee' AS side,
    toStartOfMinute(counted_at)::DateTime('UTC') AS minute,
    cityHash64(trace_id, parent_span_id) AS key,
    start AS ts,
    service,
    kind,
    duration,
    error,
    parent_span_id = toFixedString('', 8) AS root,
    false AS retry,
    multiIf(queue != '', 'messaging', caller != '', 'service', 'none') AS peer_type,
    if(queue != '', queue, caller) AS peer,
    trace_id,
    resource_id,
    adjusted_count,
    operation,
    if(operation = 'receive', cityHash64(trace_id, span_id), 0) AS related
FROM
(
    SELECT *, if(kind = 'consumer', multiIf(template != '', template, temporary, '(temporary)', destination = '', '', match(destination, '(^|[:/])(amq\\.(gen-|rabbitmq\\.reply-to)|ID:|#P2P/[QT]TMP/)|^_INBOX\\.|^AMQ\\.[0-9A-F]{16}|spring\\.gen-|\\.anonymous\\.[\\w-]{22}$|[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'), '(temporary)', destination), '') AS queue, if(kind = 'consumer', if(broker = '' AND destination = '', 'none', transform(lower(done), ['receive', 'receive_deferred', 'receivemessage', 'poll', 'pull', 'peek', 'settle', 'ack', 'nack', 'modack', 'reject', 'complete', 'abandon', 'defer', 'dead_letter', 'deletemessage', 'deletemessagebatch', 'changemessagevisibility', 'checkpoint', 'renew_message_lock', 'accept_session', 'process', 'deliver', 'consume', 'create'], ['receive', 'receive', 'receive', 'receive', 'receive', 'receive', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'process', 'process', 'process', 'create'], 'send')), 'none') AS operation
    FROM
    (
        SELECT
            tenant, ts AS counted_at, ts + toIntervalNanosecond(if(bitTest(marks, 0), 0, clock_offset)) AS start, trace_id, span_id, parent_span_id, service, kind, duration, status = 'error' OR bitTest(marks, 5) AS error, resource_id, adjusted_count,
            if(kind = 'server' AND parent_span_id = toFixedString('', 8), attributes, CAST(map(), 'Map(LowCardinality(String), String)')) AS entry,
            if(entry['service.peer.name'] != '', entry['service.peer.name'], entry['peer.service']) AS caller,
            if(kind = 'consumer', attributes, CAST(map(), 'Map(LowCardinality(String), String)')) AS messaging,
            messaging['messaging.system'] AS broker,
            if(messaging['messaging.destination.name'] != '', messaging['messaging.destination.name'], messaging['messaging.destination']) AS destination,
            messaging['messaging.destination.template'] AS template,
            'true' IN (messaging['messaging.destination.temporary'], messaging['messaging.destination.anonymous'], messaging['messaging.temp_destination']) AS temporary,
            messaging['messaging.batch.message_count'] AS size,
            arrayFirst(name -> name != '', [messaging['messaging.operation.type'], messaging['messaging.operation'], messaging['messaging.operation.name']]) AS done
        FROM spans
        WHERE kind IN ('server', 'consumer')
            OR (kind IN ('internal', 'unspecified') AND parent_span_id != toFixedString('', 8)
                AND cityHash64(tenant, service, trace_id, parent_span_id) NOT IN (SELECT cityHash64(tenant, service, trace_id, span_id) FROM spans))
    )
)
WHERE operation != 'settle' AND NOT (operation = 'receive' AND size = '0');

ALTER TABLE call_links_mv MODIFY QUERY
SELECT
    tenant,
    'link' AS side,
    toStartOfMinute(counted_at)::DateTime('UTC') AS minute,
    cityHash64(toFixedString(link.1, 16), toFixedString(link.2, 8)) AS key,
    start AS ts,
    service,
    kind,
    duration,
    error,
    root,
    false AS retry,
    if(queue = '', 'none', 'messaging') AS peer_type,
    queue AS peer,
    trace_id,
    resource_id,
    adjusted_count,
    operation,
    if(operation = 'receive', cityHash64(trace_id, span_id), 0) AS related
FROM
(
    SELECT *, multiIf(template != '', template, temporary, '(temporary)', destination = '', '', match(destination, '(^|[:/])(amq\\.(gen-|rabbitmq\\.reply-to)|ID:|#P2P/[QT]TMP/)|^_INBOX\\.|^AMQ\\.[0-9A-F]{16}|spring\\.gen-|\\.anonymous\\.[\\w-]{22}$|[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'), '(temporary)', destination) AS queue, if(broker = '' AND destination = '', 'none', transform(lower(done), ['receive', 'receive_deferred', 'receivemessage', 'poll', 'pull', 'peek', 'settle', 'ack', 'nack', 'modack', 'reject', 'complete', 'abandon', 'defer', 'dead_letter', 'deletemessage', 'deletemessagebatch', 'changemessagevisibility', 'checkpoint', 'renew_message_lock', 'accept_session', 'process', 'deliver', 'consume', 'create'], ['receive', 'receive', 'receive', 'receive', 'receive', 'receive', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'settle', 'process', 'process', 'process', 'create'], 'send')) AS operation
    FROM
    (
        SELECT tenant, ts AS counted_at, ts + toIntervalNanosecond(if(bitTest(marks, 0), 0, clock_offset)) AS start, trace_id, span_id, service, kind, duration, status = 'error' OR bitTest(marks, 5) AS error, parent_span_id = toFixedString('', 8) AS root, resource_id, adjusted_count,
            attributes AS messaging,
            messaging['messaging.system'] AS broker,
            if(messaging['messaging.destination.name'] != '', messaging['messaging.destination.name'], messaging['messaging.destination']) AS destination,
            messaging['messaging.destination.template'] AS template,
            'true' IN (messaging['messaging.destination.temporary'], messaging['messaging.destination.anonymous'], messaging['messaging.temp_destination']) AS temporary,
            messaging['messaging.batch.message_count'] AS size,
            arrayFirst(name -> name != '', [messaging['messaging.operation.type'], messaging['messaging.operation'], messaging['messaging.operation.name']]) AS done,
            arrayJoin(arrayDistinct(arrayFilter(l -> length(l.1) = 16 AND length(l.2) = 8 AND (l.1, l.2) != (trace_id, parent_span_id), arrayZip(links.trace_id, links.span_id)))) AS link
        FROM spans
        WHERE kind = 'consumer' AND notEmpty(links)
    )
)
WHERE operation != 'settle' AND NOT (operation = 'receive' AND size = '0');

-- Timestamp is the start. Long spans are read separately, so that a condition on it selects the others by the sorting key.
CREATE OR REPLACE VIEW otel_traces AS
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
    SELECT *, ts AS start FROM all_spans WHERE clock_offset = 0 OR bitTest(marks, 0)
    UNION ALL
    SELECT *, ts + toIntervalNanosecond(clock_offset) AS start FROM all_spans
    WHERE toDate(ts) IN (SELECT toDate(minute) FROM long_spans) AND clock_offset != 0 AND NOT bitTest(marks, 0)
) AS s
LEFT ANY JOIN (SELECT tenant, id, any(attributes) AS attributes FROM resources GROUP BY tenant, id) AS r ON s.tenant = r.tenant AND s.resource_id = r.id
WHERE s.tenant != '_spanhouse' AND s.tenant IN (SELECT tenant FROM resources);

-- This view comes last, because the others must understand its rows.
-- ts: the time at which a span counts (docs/adr/0025). That is its start, unless it lasts between ten seconds and a year. Such a long
-- span counts at its end, or at its arrival if that is earlier. clock_offset is still the reported start minus ts.
-- marks: 16 a SERVER span within another request of its service in the same insert, 32 a request within which such a span failed.
ALTER TABLE spans_mv MODIFY QUERY
WITH
    v -> multiIf(length(v.string_value) > 65536, replaceRegexpOne(toValidUTF8(substring(v.string_value, 1, 65536)), '\\x{FFFD}$', ''), v.kind = 'string_value', v.string_value, v.kind = 'int_value', toString(v.int_value), v.kind = 'bool_value', toString(v.bool_value), v.kind = 'double_value', toString(v.double_value), base64Encode(if(length(v.array_value) + length(v.kvlist_value) > 65536, '', concat(v.array_value, v.kvlist_value, substring(v.bytes_value, 1, 65536))))) AS as_text,
    list -> CAST((arraySlice(arrayMap(a -> a.key, list), 1, 1024), arraySlice(arrayMap(a -> as_text(a.value), list), 1, 1024)), 'Map(LowCardinality(String), String)') AS as_map,
    list -> substring(arrayStringConcat(arrayMap(a -> substring('nsbidakx', a.value.kind::UInt8 + 1, 1), list)), 1, 1024) AS as_types,
    n -> greatest(n, 1024) - 1024 AS beyond,
    list -> arrayExists(a -> length(a.value.string_value) + length(a.value.array_value) + length(a.value.kvlist_value) + length(a.value.bytes_value) > 65536, list) AS is_cut,
    -- The keys of nested SERVER spans, and those of the requests within which one has failed.
    (
        WITH
        (
            -- The spans that make no call, if their trace has a SERVER span and another request in the same service.
            SELECT (groupArrayArray(keys), groupArrayArray(spans))
            FROM
            (
                SELECT
                    groupArray(cityHash64(place, span_id)) AS keys,
                    groupArray((if(kind = 5, 0, cityHash64(place, parent_id)), kind IN (2, 5) OR length(parent_id) != 8 OR parent_id = repeat('\0', 8) AS is_request, kind = 2, code = 2)) AS spans
                FROM
                (
                    SELECT tenant, arrayFirst((value, key) -> key = 'service.name', values, names) AS named, trace_ids, span_ids, parent_ids, kinds, codes
                    FROM otlp_traces_in
                    ARRAY JOIN
                        traces.resource_spans.resource.attributes.key AS names, traces.resource_spans.resource.attributes.value.string_value AS values,
                        traces.resource_spans.scope_spans.spans.trace_id AS trace_ids, traces.resource_spans.scope_spans.spans.span_id AS span_ids,
                        traces.resource_spans.scope_spans.spans.parent_span_id AS parent_ids, traces.resource_spans.scope_spans.spans.kind AS kinds,
                        traces.resource_spans.scope_spans.spans.status.code AS codes
                )
                ARRAY JOIN arrayFlatten(trace_ids) AS trace_id, arrayFlatten(span_ids) AS span_id, arrayFlatten(parent_ids) AS parent_id, arrayFlatten(kinds) AS kind, arrayFlatten(codes) AS code
                WHERE kind NOT IN (3, 4) AND length(span_id) = 8 AND span_id != repeat('\0', 8)
                GROUP BY cityHash64(tenant, if(named = '', 'unknown_service', named), trace_id) AS place
                HAVING max(kind = 2) AND sum(is_request) > 1
            )
        ) AS local
        SELECT (groupArray(key), groupArrayIf(request, span.4))
        FROM
        (
            -- The request is the outermost one among the 16 nearest ancestors. A step has the next parent, and the request so far.
            SELECT key, span, arrayFold(
                (step, _) -> arrayMap(parent -> (parent.1, if(parent.2, step.1, step.2)), [local.2[transform(step.1, local.1, arrayEnumerate(local.1), 0::UInt32)]])[1],
                range(16), (span.1, 0::UInt64)).2 AS request
            FROM (SELECT 1) ARRAY JOIN local.1 AS key, local.2 AS span
            WHERE span.3 AND request != 0 AND request != key
        )
    ) AS nested
SELECT
    tenant,
    fromUnixTimestamp64Nano(if(believed, counted_at, received_at)::Int64, 'UTC') AS ts,
    toFixedString(sent_trace_id, 16) AS trace_id,
    toFixedString(sent_span_id, 8) AS span_id,
    toFixedString(if(length(parent_id) = 8, parent_id, ''), 8) AS parent_span_id,
    service,
    name,
    if(sent_kind BETWEEN 1 AND 5, sent_kind, 0)::Int8 AS kind,
    duration,
    if(sent_status.code BETWEEN 1 AND 2, sent_status.code, 0)::Int8 AS status,
    sent_status.message AS status_message,
    resource_id,
    scope.name AS scope_name,
    scope.version AS scope_version,
    as_map(scope.attributes) AS scope_attributes,
    as_types(scope.attributes) AS scope_attribute_types,
    scope_schema_url,
    as_map(sent_attributes) AS attributes,
    as_types(sent_attributes) AS attribute_types,
    arrayMap(e -> (e.time_unix_nano, e.name, as_map(e.attributes), as_types(e.attributes), e.dropped_attributes_count + beyond(length(e.attributes))), arrayFilter((e, n) -> n <= 1024, sent_events, arrayEnumerate(sent_events))) AS events,
    arrayMap(l -> (l.trace_id, l.span_id, l.trace_state, as_map(l.attributes), as_types(l.attributes), l.dropped_attributes_count + beyond(length(l.attributes)), l.flags), arrayFilter((l, n) -> n <= 1024, sent_links, arrayEnumerate(sent_links))) AS links,
    trace_state,
    flags,
    dropped_attributes_count + beyond(length(sent_attributes)) AS dropped_attributes,
    dropped_events_count + beyond(length(sent_events)) AS dropped_events,
    dropped_links_count + beyond(length(sent_links)) AS dropped_links,
    (start - if(believed, counted_at, received_at))::Int64 AS clock_offset,
    (not believed) + 2 * (end < start) + 4 * (length(parent_id) NOT IN (0, 8))
        + 8 * (is_cut(sent_attributes) OR arrayExists(e -> is_cut(e.attributes) OR length(e.attributes) > 1024, sent_events) OR arrayExists(l -> is_cut(l.attributes) OR length(l.attributes) > 1024, sent_links) OR beyond(length(sent_attributes)) + beyond(length(sent_events)) + beyond(length(sent_links)) > 0)
        + 16 * (sent_kind = 2 AND (cityHash64(cityHash64(tenant, service, sent_trace_id), sent_span_id) AS own_key) IN nested.1)
        + 32 * (own_key IN nested.2) AS marks
FROM
(
    -- The window in which a clock is believed: 30 days back, one hour ahead of the arrival.
    SELECT
        *,
        if(end > start, end - start, 0)::UInt64 AS duration,
        if(duration BETWEEN 10000000001 AND 365 * 86400 * 1000000000, greatest(start, least(end, received_at)), start) AS counted_at,
        counted_at BETWEEN received_at - 30 * 86400 * 1000000000 AND received_at + 3600 * 1000000000 AS believed
    FROM
    (
        -- One ARRAY JOIN a level, and each level passes on only what the next one needs: a column that rides along is copied for every row
        -- that the level makes. Each field is a column of its own, because the time to plan an expression grows with the types in it.
        SELECT tenant, received_at, service, resource_id, scope, scope_schema_url, sent_trace_id, sent_span_id, trace_state, parent_id, name, sent_kind, start, end, sent_attributes, dropped_attributes_count, sent_events, dropped_events_count, sent_links, dropped_links_count, sent_status, flags
        FROM
        (
            SELECT tenant, received_at, service, resource_id, scope, scope_schema_url, sent_trace_id, sent_span_id, trace_state, parent_id, name, sent_kind, start, end, sent_attributes, dropped_attributes_count, sent_events, dropped_events_count, sent_links, dropped_links_count, sent_status, flags
            FROM
            (
                SELECT
                    tenant,
                    received_at,
                    arrayFirst(a -> a.key = 'service.name', resource.attributes).value.string_value AS named,
                    if(named = '', 'unknown_service', named) AS service,
                    sipHash64(resource.attributes.key, resource.attributes.value, resource.dropped_attributes_count, schema_url) AS resource_id,
                    scope, scope_schema_url, sent_trace_id, sent_span_id, trace_state, parent_id, name, sent_kind, start, end, sent_attributes, dropped_attributes_count, sent_events, dropped_events_count, sent_links, dropped_links_count, sent_status, flags
                FROM otlp_traces_in
                ARRAY JOIN
                    traces.resource_spans.resource AS resource, traces.resource_spans.schema_url AS schema_url,
                    traces.resource_spans.scope_spans.scope AS scope, traces.resource_spans.scope_spans.schema_url AS scope_schema_url,
                    traces.resource_spans.scope_spans.spans.trace_id AS sent_trace_id,
                    traces.resource_spans.scope_spans.spans.span_id AS sent_span_id,
                    traces.resource_spans.scope_spans.spans.trace_state AS trace_state,
                    traces.resource_spans.scope_spans.spans.parent_span_id AS parent_id,
                    traces.resource_spans.scope_spans.spans.name AS name,
                    traces.resource_spans.scope_spans.spans.kind AS sent_kind,
                    traces.resource_spans.scope_spans.spans.start_time_unix_nano AS start,
                    traces.resource_spans.scope_spans.spans.end_time_unix_nano AS end,
                    traces.resource_spans.scope_spans.spans.attributes AS sent_attributes,
                    traces.resource_spans.scope_spans.spans.dropped_attributes_count AS dropped_attributes_count,
                    traces.resource_spans.scope_spans.spans.events AS sent_events,
                    traces.resource_spans.scope_spans.spans.dropped_events_count AS dropped_events_count,
                    traces.resource_spans.scope_spans.spans.links AS sent_links,
                    traces.resource_spans.scope_spans.spans.dropped_links_count AS dropped_links_count,
                    traces.resource_spans.scope_spans.spans.status AS sent_status,
                    traces.resource_spans.scope_spans.spans.flags AS flags
            )
            ARRAY JOIN scope, scope_schema_url, sent_trace_id, sent_span_id, trace_state, parent_id, name, sent_kind, start, end, sent_attributes, dropped_attributes_count, sent_events, dropped_events_count, sent_links, dropped_links_count, sent_status, flags
        )
        ARRAY JOIN sent_trace_id, sent_span_id, trace_state, parent_id, name, sent_kind, start, end, sent_attributes, dropped_attributes_count, sent_events, dropped_events_count, sent_links, dropped_links_count, sent_status, flags
    )
)
WHERE length(sent_trace_id) = 16 AND length(sent_span_id) = 8 AND sent_trace_id != repeat('\0', 16) AND sent_span_id != repeat('\0', 8);
