SELECT trace_id, service, name, parent_span_id = toFixedString('', 8) AS is_root, attributes
FROM all_spans
PREWHERE tenant = {tenant:String} AND trace_id IN {trace_ids:Array(FixedString(16))} AND ts >= fromUnixTimestamp64Nano({first:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Nano({last:Int64}, 'UTC') AND kind = 'server' AND toStartOfInterval(ts, INTERVAL 10 SECOND) IN {intervals:Array(UInt32)}
ORDER BY is_root DESC, (toUnixTimestamp64Nano(ts) + if(bitTest(marks, 0), 0, clock_offset)), duration DESC
LIMIT 1 BY trace_id
