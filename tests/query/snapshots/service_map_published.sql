SELECT toUnixTimestamp(minute), stamp, version FROM edge_versions_1m AS v
WHERE tenant = {tenant:String} AND minute >= toDateTime({since:Int64}, 'UTC') AND toStartOfHour(minute) >= toStartOfHour(toDateTime({since:Int64}, 'UTC'))
    AND minute < toDateTime({until:Int64}, 'UTC') AND toStartOfHour(minute) <= toStartOfHour(toDateTime({until:Int64}, 'UTC'))

SELECT toUnixTimestamp(hour), stamp, version FROM edge_versions_1h AS v
WHERE tenant = {tenant:String} AND hour >= toDateTime({since:Int64}, 'UTC') AND toStartOfDay(hour) >= toStartOfDay(toDateTime({since:Int64}, 'UTC'))
    AND hour < toDateTime({until:Int64}, 'UTC') AND toStartOfDay(hour) <= toStartOfDay(toDateTime({until:Int64}, 'UTC'))

SELECT toUnixTimestamp(day), stamp, version FROM edge_versions_1d AS v
WHERE tenant = {tenant:String} AND day >= toDateTime({since:Int64}, 'UTC') AND toStartOfMonth(day) >= toStartOfMonth(toDateTime({since:Int64}, 'UTC'))
    AND day < toDateTime({until:Int64}, 'UTC') AND toStartOfMonth(day) <= toStartOfMonth(toDateTime({until:Int64}, 'UTC'))
