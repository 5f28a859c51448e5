SELECT
    if(is_nested, substring(typed, 2), substringUTF8(typed, 2, 256)) AS value,
    max(substring(typed, 1, 1)) AS letter, count() AS seen,
    max(NOT is_nested AND lengthUTF8(typed) > 256 + 1) AS is_cut,
    count() OVER () AS total, sum(seen) OVER () AS looked_at
FROM
(
    SELECT concat('s', name) AS typed, substring(typed, 1, 1) IN ('a', 'k') AS is_nested
    FROM all_spans
    WHERE (service = {q0:String} AND NOT ((((mapContains(attributes, {q1:String}) AND match(attributes[{q1:String}], {q2:String}))) OR ((mapContains(attributes, {q3:String}) AND ifNull(toFloat64OrNull(attributes[{q3:String}]) > {q4:Float64}, 0))) OR (((mapContains(attributes, {q5:String}) AND ifNull(toFloat64OrNull(attributes[{q5:String}]) = {q6:Float64}, 0)) OR (mapContains(attributes, {q5:String}) AND attributes[{q5:String}] IN ({q7:String})))))) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND attributes[{q8:String}] = {q9:String}) AND status IN ({q10:String}, {q11:String}) AND duration >= {q12:UInt64} AND (mapContains(attributes, {q13:String}) OR (NOT mapContains(attributes, {q13:String}) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND mapContains(attributes, {q13:String}))))) AND typed != '' AND (is_nested OR startsWith(substring(typed, 2), {prefix:String}))
    LIMIT 50000
)
GROUP BY value
ORDER BY seen DESC, value
LIMIT {limit:UInt32}
