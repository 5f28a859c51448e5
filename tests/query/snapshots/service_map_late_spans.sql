SELECT toUnixTimestamp(minute) AS start, sum(spans) AS spans
FROM
(
    SELECT minute, call_spans AS spans FROM arrivals WHERE tenant = {tenant:String} AND stored >= fromUnixTimestamp64Nano({rolled_up:Int64}, 'UTC')
    UNION ALL
    SELECT minute, 1 FROM call_halves
    WHERE tenant = {tenant:String} AND arrived >= fromUnixTimestamp64Nano({rolled_up:Int64}, 'UTC')
        AND (side = 'caller' OR side = 'callee' AND kind NOT IN ('client', 'producer'))
)
GROUP BY start
