SELECT toUnixTimestamp(minute), stamp, version, announced + 1 FROM service_edges_1m
WHERE tenant = {tenant:String} AND minute >= toDateTime({since:Int64}, 'UTC') AND toStartOfHour(minute) >= toStartOfHour(toDateTime({since:Int64}, 'UTC'))
    AND minute < toDateTime({until:Int64}, 'UTC') AND toStartOfHour(minute) <= toStartOfHour(toDateTime({until:Int64}, 'UTC')) AND client = '' AND server = '' AND stamp > 0
UNION ALL
SELECT toUnixTimestamp(minute), version, version, 0::UInt64 FROM edge_minutes
WHERE tenant = {tenant:String} AND minute >= toDateTime({since:Int64}, 'UTC') AND toStartOfHour(minute) >= toStartOfHour(toDateTime({since:Int64}, 'UTC'))
    AND minute < toDateTime({until:Int64}, 'UTC') AND toStartOfHour(minute) <= toStartOfHour(toDateTime({until:Int64}, 'UTC')) AND NOT is_copy

SELECT toUnixTimestamp(hour), stamp, version, announced + 1 FROM service_edges_1h
WHERE tenant = {tenant:String} AND hour >= toDateTime({since:Int64}, 'UTC') AND toStartOfDay(hour) >= toStartOfDay(toDateTime({since:Int64}, 'UTC'))
    AND hour < toDateTime({until:Int64}, 'UTC') AND toStartOfDay(hour) <= toStartOfDay(toDateTime({until:Int64}, 'UTC')) AND client = '' AND server = '' AND stamp > 0
UNION ALL
SELECT toUnixTimestamp(hour), stamp, version, 0::UInt64 FROM edge_hours
WHERE tenant = {tenant:String} AND hour >= toDateTime({since:Int64}, 'UTC') AND toStartOfDay(hour) >= toStartOfDay(toDateTime({since:Int64}, 'UTC'))
    AND hour < toDateTime({until:Int64}, 'UTC') AND toStartOfDay(hour) <= toStartOfDay(toDateTime({until:Int64}, 'UTC')) AND NOT is_copy

SELECT toUnixTimestamp(day), stamp, version, announced + 1 FROM service_edges_1d
WHERE tenant = {tenant:String} AND day >= toDateTime({since:Int64}, 'UTC') AND toStartOfMonth(day) >= toStartOfMonth(toDateTime({since:Int64}, 'UTC'))
    AND day < toDateTime({until:Int64}, 'UTC') AND toStartOfMonth(day) <= toStartOfMonth(toDateTime({until:Int64}, 'UTC')) AND client = '' AND server = '' AND stamp > 0
UNION ALL
SELECT toUnixTimestamp(day), stamp, version, 0::UInt64 FROM edge_days
WHERE tenant = {tenant:String} AND day >= toDateTime({since:Int64}, 'UTC') AND toStartOfMonth(day) >= toStartOfMonth(toDateTime({since:Int64}, 'UTC'))
    AND day < toDateTime({until:Int64}, 'UTC') AND toStartOfMonth(day) <= toStartOfMonth(toDateTime({until:Int64}, 'UTC')) AND NOT is_copy
