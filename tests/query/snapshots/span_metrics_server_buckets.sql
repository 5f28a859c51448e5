WITH toUnixTimestamp(e.minute) AS unit_start
SELECT roundDown(unit_start, {nodes:Array(UInt32)}) AS start, client, client_type, server, server_type, connection, count() AS rows,
    sum(arraySum(mapValues(e.client_ns.buckets))) AS client_ns_count,
    sum(arraySum((bucket, weight) -> weight * least(greatest(if(bucket = -32768, 0, exp2(bucket / 32) * 1.0108300012533735), toFloat64(e.client_ns.min)), toFloat64(e.client_ns.max)), mapKeys(e.client_ns.buckets), mapValues(e.client_ns.buckets))) AS client_ns_sum,
    sum(arraySum(mapValues(e.server_ns.buckets))) AS server_ns_count,
    sum(arraySum((bucket, weight) -> weight * least(greatest(if(bucket = -32768, 0, exp2(bucket / 32) * 1.0108300012533735), toFloat64(e.server_ns.min)), toFloat64(e.server_ns.max)), mapKeys(e.server_ns.buckets), mapValues(e.server_ns.buckets))) AS server_ns_sum,
    (sum(e.client_ns.n), minIf(e.client_ns.min, e.client_ns.n > 0), max(e.client_ns.max), sumMap(e.client_ns.buckets))::Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)) AS client_ns,
    (sum(e.server_ns.n), minIf(e.server_ns.min, e.server_ns.n > 0), max(e.server_ns.max), sumMap(e.server_ns.buckets))::Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64)) AS server_ns
FROM service_edges_1m AS e
WHERE true AND client != '' AND ((client = {matcher_0:String}) AND (NOT match(server, {matcher_1:String}) OR server_type = 'database' OR connection = 'external') OR (match(client, {matcher_2:String})))
GROUP BY start, client, client_type, server, server_type, connection
