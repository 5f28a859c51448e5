SELECT *, sumIf(seen, scope = 'span' AND name = '') OVER () AS looked_at
FROM
(
SELECT 'span' AS scope, pair.1 AS name, count() AS seen, uniq(pair.2)::Int64 AS values
FROM
(
    SELECT arrayConcat([('', '')], arrayZip(mapKeys(attributes)::Array(String), mapValues(attributes))) AS pairs
    FROM all_spans
    WHERE (service = {q0:String} AND NOT ((((mapContains(attributes, {q1:String}) AND match(attributes[{q1:String}], {q2:String}))) OR ((mapContains(attributes, {q3:String}) AND ifNull(toFloat64OrNull(attributes[{q3:String}]) > {q4:Float64}, 0))) OR (((mapContains(attributes, {q5:String}) AND ifNull(toFloat64OrNull(attributes[{q5:String}]) = {q6:Float64}, 0)) OR (mapContains(attributes, {q5:String}) AND attributes[{q5:String}] IN ({q7:String})))))) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND attributes[{q8:String}] = {q9:String}) AND status IN ({q10:String}, {q11:String}) AND duration >= {q12:UInt64} AND (mapContains(attributes, {q13:String}) OR (NOT mapContains(attributes, {q13:String}) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND mapContains(attributes, {q13:String})))))
    LIMIT 50000
)
ARRAY JOIN pairs AS pair
WHERE startsWith(name, {prefix:String}) OR name = ''
GROUP BY name
UNION ALL
SELECT 'resource' AS scope, pair.1 AS name, uniqExact(id) AS seen, uniq(pair.2)::Int64 AS values
FROM resources
ARRAY JOIN arrayZip(mapKeys(attributes)::Array(String), mapValues(attributes)) AS pair
WHERE tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Nano({since:Int64}, 'UTC')
    AND startsWith(name, {prefix:String}) AND {sender:String} IN ('', service)
GROUP BY name
)
ORDER BY scope = 'resource', seen DESC, name
