SELECT
    trace.2 AS start, client, client_type, server, server_type, connection, 1 AS rows,
    if(kind = 1, (trace.1, trace.3), (0, toFixedString('', 16)))::Tuple(UInt64, FixedString(16)) AS slowest,
    if(kind = 2, (trace.1, trace.3), (0, toFixedString('', 16)))::Tuple(UInt64, FixedString(16)) AS failed,
    if(kind = 3, (trace.1, trace.3), (0, toFixedString('', 16)))::Tuple(UInt64, FixedString(16)) AS median
FROM
(
    WITH toUnixTimestamp(e.minute) AS unit_start
    SELECT client, client_type, server, server_type, connection, [max((e.slowest.1, unit_start, e.slowest.2)), max((e.failed.1, unit_start, e.failed.2)), max((e.typical.1, unit_start, e.typical.2))] AS traces
    FROM service_edges_1m AS e
    WHERE true AND true AND e.stored > 0
    GROUP BY client, client_type, server, server_type, connection, intDiv(unit_start, {interval:Int64})
)
ARRAY JOIN traces AS trace, arrayEnumerate(traces) AS kind
