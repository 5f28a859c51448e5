-- The rows that activate the edges of history_edges.sql.
INSERT INTO service_edges_1m (tenant, minute, version, stamp, announced, client_type, server_type, connection)
SELECT {tenant:String}, toDateTime({start:Int64} + number * 60, 'UTC') AS minute,
    (toUnixTimestamp(minute) + 90) * 1000 AS version, version, {edges:UInt64}, 'none', 'none', 'rpc'
FROM numbers({minutes:UInt64})
