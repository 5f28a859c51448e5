-- The rows of `call_halves`, and the same rows for the spans in `spans_v2`, which has no other table for them.
-- Conditions on `minute` select parts of the first table, and conditions on `ts` parts of the second.
CREATE VIEW IF NOT EXISTS call_spans AS
SELECT
    tenant, side, minute, key, ts, service, kind, duration, error, root, retry, peer_type, peer, trace_id, resource_id,
    adjusted_count, operation, related
FROM call_halves
UNION ALL
WITH
    bitTest(sides, 0) AS is_caller,
    is_caller AND operation IN ('receive', 'process', 'settle') AS receives,
    toFixedString('', 8) AS no_parent,
    side = 'caller' OR receives OR NOT is_caller AS has_peer
SELECT
    tenant,
    CAST(least(half, 3), 'Enum8(\'caller\' = 1, \'callee\' = 2, \'link\' = 3)') AS side,
    toStartOfMinute(ts)::DateTime('UTC') AS minute,
    if(half < 3, cityHash64(trace_id, multiIf(half = 1, span_id, receives, no_parent, parent_span_id)), link_keys[half - 2]) AS key,
    ts,
    service,
    if(receives, CAST('consumer', toTypeName(s.kind)), s.kind) AS kind,
    duration,
    (status = 'error')::Bool AS error,
    (parent_span_id = no_parent OR receives)::Bool AS root,
    (half = 1 AND bitTest(sides, 3))::Bool AS retry,
    if(has_peer, s.peer_type, CAST('none', toTypeName(s.peer_type))) AS peer_type,
    if(has_peer, s.peer, '')::LowCardinality(String) AS peer,
    trace_id,
    resource_id,
    adjusted_count,
    operation,
    if(half > 1 AND (is_caller OR operation = 'receive'), cityHash64(trace_id, span_id), 0) AS related
FROM
(
    SELECT
        *,
        if(bitTest(sides, 2), arrayDistinct(arrayMap(l -> cityHash64(toFixedString(l.1, 16), toFixedString(l.2, 8)), arrayFilter(
            l -> length(l.1) = 16 AND length(l.2) = 8 AND (bitTest(sides, 0) OR (l.1, l.2) != (trace_id, parent_span_id)),
            arrayZip(links.trace_id, links.span_id)))), []) AS link_keys,
        arrayJoin(range(if(bitTest(sides, 0), 1, 2), 3 + length(link_keys))) AS half
    FROM spans_v2
    WHERE sides != 0
) AS s
WHERE half != 2 OR bitTest(sides, 1);
