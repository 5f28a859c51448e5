SELECT
    lower(hex(trace_id)) AS id,
    service::String AS name,
    count()::Int64 AS spans,
    countIf(status = 'error')::Int64 AS errors,
    countIf(
        parent_span_id != toFixedString('', 8)
        AND (trace_id, parent_span_id) NOT IN (SELECT trace_id, span_id FROM all_spans WHERE tenant = {tenant:String} AND trace_id IN {trace_ids:Array(FixedString(16))} AND ts >= fromUnixTimestamp64Nano({first:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Nano({last:Int64}, 'UTC'))
    )::Int64 AS orphans
FROM all_spans
WHERE tenant = {tenant:String} AND trace_id IN {trace_ids:Array(FixedString(16))} AND ts >= fromUnixTimestamp64Nano({first:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Nano({last:Int64}, 'UTC')
GROUP BY id, name
ORDER BY id, name
