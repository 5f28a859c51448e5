-- Calls by the current semantic conventions (docs/service-map.md). Halves that were stored before stay as they are.

-- operation: of spans that belong to messaging. A CLIENT span that receives messages is a callee, of kind consumer.
-- related: the key of the span itself, where another span may stand for the same call or message: a span that receives messages, and
-- a CLIENT or PRODUCER span whose parent may be one too (callee), or that links to the messages which it sends (link). 0 otherwise.
ALTER TABLE call_halves
    ADD COLUMN IF NOT EXISTS operation Enum8('none' = 0, 'create' = 1, 'send' = 2, 'receive' = 3, 'process' = 4, 'settle' = 5),
    ADD COLUMN IF NOT EXISTS related UInt64 CODEC(ZSTD(1));

-- CLIENT and PRODUCER spans. A span is a caller, and also a callee and links as described above. Expressions are computed level by level:
-- the engine copies an alias wherever it is used. The address of a database follows the last @ of its name.
ALTER TABLE callers_mv MODIFY QUERY
SELECT
    tenant,
    half.1 AS side,
    toStartOfMinute(ts)::DateTime('UTC') AS minute,
    half.2 AS key,
    ts,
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
                if(kind = 'producer' AND named_operation IN ('receive', 'process', 'settle'), 'send', named_operation) AS operation,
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
                messaging['messaging.batch.message_count'] AS size,
                arrayFirst(name -> name != '', [messaging['messaging.operation.type'], messaging['messaging.operation'], messaging['messaging.operation.name'], messaging['rpc.method']]) AS done,
                        if(others['url.full'] != '', others['url.full'], others['http.url']) AS url,
                        if(server != '', server, arrayFirst(name -> name != '', [
                            others['net.peer.name'],
                            if(url = '', '', extract(url, '^[A-Za-z][A-Za-z0-9+.-]*://(?:[^/?#@]*@)?(\\[[^\\]]*\\]|[^/?#:]*)')), others['http.host'],
                            if(db != '', '', others['rpc.service']), if(db != '' OR position(others['rpc.method'], '/') = 0, '', splitByChar('/', others['rpc.method'])[1]),
                            if(db != '', '', others['network.peer.address']), if(db != '', '', others['net.peer.ip'])])) AS host_port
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
                                tenant, ts, trace_id, span_id, parent_span_id, service, kind, duration, status = 'error' AS error, resource_id, adjusted_count, attributes,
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

-- Spans of the other kinds. What only settles messages is no call, and neither is a receipt of none.
ALTER TABLE callees_mv MODIFY QUERY
SELECT
    tenant,
    'callee' AS side,
    toStartOfMinute(ts)::DateTime('UTC') AS minute,
    cityHash64(trace_id, parent_span_id) AS key,
    ts,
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
            tenant, ts, trace_id, span_id, parent_span_id, service, kind, duration, status = 'error' AS error, resource_id, adjusted_count,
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
    toStartOfMinute(ts)::DateTime('UTC') AS minute,
    cityHash64(toFixedString(link.1, 16), toFixedString(link.2, 8)) AS key,
    ts,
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
        SELECT tenant, ts, trace_id, span_id, service, kind, duration, status = 'error' AS error, parent_span_id = toFixedString('', 8) AS root, resource_id, adjusted_count,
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

-- The names under which databases were called, with their addresses. The service map shows an address only where a name has several.
CREATE TABLE IF NOT EXISTS database_names
(
    tenant LowCardinality(String),
    name String,
    day Date
)
ENGINE = ReplacingMergeTree(day)
ORDER BY (tenant, name)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, min_level_for_wide_part = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

CREATE MATERIALIZED VIEW IF NOT EXISTS database_names_mv TO database_names AS
SELECT tenant, server::String AS name, toDate(max(minute)) AS day FROM service_edges_1m WHERE server_type = 'database' GROUP BY tenant, name;
