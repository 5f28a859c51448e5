SELECT
    pair.1 AS attribute, pair.2 AS value, resource, countIf(chosen) AS selected, countIf(NOT chosen) AS rest,
    sumIf(selected, attribute = '') OVER () AS all_selected, sumIf(rest, attribute = '') OVER () AS all_rest
FROM
(
    SELECT chosen, pair, if(pair.1 = '', resource_id, 0) AS resource
    FROM
    (
        SELECT
            ((service = {q0:String} AND NOT ((((mapContains(attributes, {q1:String}) AND match(attributes[{q1:String}], {q2:String}))) OR ((mapContains(attributes, {q3:String}) AND ifNull(toFloat64OrNull(attributes[{q3:String}]) > {q4:Float64}, 0))) OR (((mapContains(attributes, {q5:String}) AND ifNull(toFloat64OrNull(attributes[{q5:String}]) = {q6:Float64}, 0)) OR (mapContains(attributes, {q5:String}) AND attributes[{q5:String}] IN ({q7:String})))))) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND attributes[{q8:String}] = {q9:String}) AND status IN ({q10:String}, {q11:String}) AND duration >= {q12:UInt64} AND (mapContains(attributes, {q13:String}) OR (NOT mapContains(attributes, {q13:String}) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND mapContains(attributes, {q13:String})))))) AS chosen, resource_id,
            arrayConcat(
                arrayMap(
                    (key, value, type) -> (concat('span.', key),
                        if(type IN ('a', 'k'), concat(type, value), concat('s', substringUTF8(value, 1, 256)))),
                    mapKeys(attributes)::Array(String), mapValues(attributes),
                    splitByString('', attribute_types::String)),
                [('', ''), ('service', concat('s', service)), ('operation', concat('s', name)),
                 ('kind', concat('s', kind::String)), ('status', concat('s', status::String))]) AS pairs
        FROM all_spans
        WHERE tenant = {tenant:String} AND ts >= fromUnixTimestamp64Nano({from:Int64}, 'UTC') AND ts < fromUnixTimestamp64Nano({to:Int64}, 'UTC') AND cityHash64(span_id) % if(chosen, {of_selected:UInt64}, {of_rest:UInt64}) = 0
    )
    ARRAY JOIN pairs AS pair
)
GROUP BY pair, resource
ORDER BY attribute != '', abs(selected / {selected:Float64} - rest / {rest:Float64}) DESC, attribute, value
LIMIT 5000 BY attribute = ''
