-- Each CONSUMER span has its own key in `related`, because spans inside it may stand for its messages. Rows that were stored before stay as they are.
-- is_batch: for a link, whether its CONSUMER span has several.
ALTER TABLE call_halves ADD COLUMN IF NOT EXISTS is_batch Bool;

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
    if(kind = 'consumer', cityHash64(trace_id, span_id), 0) AS related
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
    cityHash64(trace_id, span_id) AS related,
    length(linked) > 1 AS is_batch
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
            arrayFilter(l -> length(l.1) = 16 AND length(l.2) = 8 AND (l.1, l.2) != (trace_id, parent_span_id), arrayZip(links.trace_id, links.span_id)) AS linked,
            arrayJoin(arrayDistinct(linked)) AS link
        FROM spans
        WHERE kind = 'consumer' AND notEmpty(links)
    )
)
WHERE operation != 'settle' AND NOT (operation = 'receive' AND size = '0');
