WITH
    series IN {deltas:Array(UInt64)} AS is_delta,
    at != previous_at AND (is_delta OR if(
        previous_at = 0,
        start < at AND start > {after:Int64},
        (start < at AND start != previous_start AND start >= previous_at) OR {monotonic:Bool} AND amount < previous_amount
    )) AS is_whole,
    at = previous_at AND amount = previous_amount AS is_duplicate,
    at > {from:Int64} AND NOT is_duplicate AND (previous_at > 0 OR is_whole) AS is_known,
    next_at > {from:Int64} AND NOT is_delta AND NOT ((next_start < next_at AND next_start != start AND next_start >= at) OR next_amount < amount) AS next_differs,
    intDiv(at - {from:Int64} - 1, {step:Int64}) AS own_window,
    intDiv(next_at - {from:Int64} - 1, {step:Int64}) AS next_window,
    is_known AND next_differs AND next_window = own_window AS is_continued
SELECT transform(series, {ids:Array(UInt64)}, {groups:Array(UInt32)}, 0)::UInt32 AS grp, entry.1 AS window, (scale, zero_threshold) AS layout, (sum(zero_count * entry.2), sumMap(arrayMap(i -> positive_offset + i, range(length(positive_counts))), arrayMap(x -> x * entry.2, positive_counts)), sumMap(arrayMap(i -> negative_offset + i, range(length(negative_counts))), arrayMap(x -> x * entry.2, negative_counts))) AS sums
FROM
(
    SELECT
    *,
    lagInFrame(at) OVER neighbours AS previous_at,
    lagInFrame(start) OVER neighbours AS previous_start,
    lagInFrame(amount) OVER neighbours AS previous_amount,
    leadInFrame(at) OVER neighbours AS next_at,
    leadInFrame(start) OVER neighbours AS next_start,
    leadInFrame(amount) OVER neighbours AS next_amount
    FROM (
        SELECT series, toUnixTimestamp64Milli(ts) AS at, toUnixTimestamp64Milli(started) AS start, toFloat64(count) AS amount, scale, zero_threshold, zero_count, positive_offset, positive_counts, negative_offset, negative_counts
        FROM metric_exponential_histograms
        WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND ts > fromUnixTimestamp64Milli({after:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Milli({until:Int64}, 'UTC') AND indexHint(toStartOfHour(ts) >= toDateTime({first_hour:UInt32}, 'UTC') AND toStartOfHour(ts) <= toDateTime({last_hour:UInt32}, 'UTC')) AND series IN {ids:Array(UInt64)} AND NOT bitTest(flags, 0) AND NOT isNaN(amount) LIMIT 1 BY series, at)
    WINDOW neighbours AS (PARTITION BY series ORDER BY at ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING)
)
ARRAY JOIN arrayFilter(
    x -> x.2 != 0,
    [
        (own_window, (is_known AND NOT is_continued)::Int64),
        (next_window, -(next_differs AND NOT is_continued)::Int64)
    ]
) AS entry
GROUP BY grp, window, layout
