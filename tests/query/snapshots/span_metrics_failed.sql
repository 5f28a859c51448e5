WITH toUnixTimestamp(e.minute) AS unit_start
SELECT roundDown(unit_start, {nodes:Array(UInt32)}) AS start, client, client_type, server, server_type, connection, count() AS rows,
    sum(e.stored) AS stored,
    sum(e.errors) AS errors
FROM service_edges_1m AS e
WHERE true AND client != '' AND ((client = {matcher_0:String}) AND (NOT match(server, {matcher_1:String}) OR server_type = 'database' OR connection = 'external') OR (match(client, {matcher_2:String})))
GROUP BY start, client, client_type, server, server_type, connection
