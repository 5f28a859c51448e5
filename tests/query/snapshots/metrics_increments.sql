WITH
    series IN {deltas:Array(UInt64)} AS is_delta,
    at != previous_at AND (is_delta OR if(
        previous_at = 0,
        start < at AND start > {after:Int64},
        (start < at AND start != previous_start AND start >= previous_at) OR {monotonic:Bool} AND amount < previous_amount
    )) AS is_whole,
    at = previous_at AND amount = previous_amount AS is_duplicate,
    at > {from:Int64} AND NOT is_duplicate AND (previous_at > 0 OR is_whole) AS is_known,
    amount - if(is_whole, 0, previous_amount) AS increment
SELECT
    (transform(series, {ids:Array(UInt64)}, {groups:Array(UInt32)}, 0)::UInt32) AS _group,
    (intDiv(at - {from:Int64} - 1, {step:Int64})) AS _window,
    (sum(increment)) AS _amount,
    (sum(total - if(is_whole, 0, previous_total))) AS _total,
    (min(multiIf(increment = 0, inf, is_whole, ifNull(min, -inf), -inf))) AS _smallest,
    (max(multiIf(increment = 0, -inf, is_whole, ifNull(max, inf), inf))) AS _largest
FROM
(
    SELECT
    *,
    lagInFrame(at) OVER neighbours AS previous_at,
    lagInFrame(start) OVER neighbours AS previous_start,
    lagInFrame(amount) OVER neighbours AS previous_amount,
    lagInFrame(total) OVER neighbours AS previous_total
    FROM (
        SELECT series, toUnixTimestamp64Milli(ts) AS at, toUnixTimestamp64Milli(started) AS start, toFloat64(count) AS amount, ifNull(sum, nan) AS total, min, max
        FROM metric_histograms
        WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND ts > fromUnixTimestamp64Milli({after:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Milli({until:Int64}, 'UTC') AND indexHint(toStartOfHour(ts) >= toDateTime({first_hour:UInt32}, 'UTC') AND toStartOfHour(ts) <= toDateTime({last_hour:UInt32}, 'UTC')) AND series IN {ids:Array(UInt64)} AND NOT bitTest(flags, 0) AND NOT isNaN(amount))
    WINDOW neighbours AS (PARTITION BY series ORDER BY at, amount ROWS BETWEEN 1 PRECEDING AND CURRENT ROW)
)
WHERE is_known
GROUP BY _group, _window
