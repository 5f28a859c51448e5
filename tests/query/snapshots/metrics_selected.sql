SELECT arraySort(groupArray(s.series)) AS ids, any([service, multiIf(mapContains(attributes, {group_1:String}), attributes[{group_1:String}], mapContains(sender, {group_1:String}), sender[{group_1:String}], NULL), multiIf(mapContains(attributes, {group_2:String}), attributes[{group_2:String}], NULL), multiIf(mapContains(sender, {group_3:String}), sender[{group_3:String}], NULL)]::Array(Nullable(String))) AS keys,
        temporality != 'delta' AS cumulative
    FROM
    (
        SELECT series, service, attributes, resource_id, scope_name, temporality,
            arraySum(
                (key, value, n) -> cityHash64(key, value, substring(attribute_types, n, 1)),
                mapKeys(attributes), mapValues(attributes), arrayEnumerate(mapKeys(attributes))) AS attributes_hash
        FROM metric_series
        WHERE tenant = {tenant:String} AND metric = {metric:String} AND type = {type:String}
            AND unit = {unit:String} AND monotonic = {monotonic:UInt8}
            AND last_seen >= fromUnixTimestamp64Milli({seen_from:Int64}, 'UTC') AND (service = {q0:String} AND (mapContains(attributes, {q1:String}) OR (NOT mapContains(attributes, {q1:String}) AND resource_id IN (SELECT id FROM resources WHERE tenant = {tenant:String} AND mapContains(attributes, {q1:String})))) AND ((mapContains(attributes, {q2:String}) AND ifNull(toFloat64OrNull(attributes[{q2:String}]) > {q3:Float64}, 0))))
        LIMIT 1 BY series
    ) AS s
    ANY LEFT JOIN
    (
        SELECT id, attributes AS sender, cityHash64(dropped_attributes, schema_url,
            arraySum(
                (key, value, n) -> cityHash64(key, value, substring(attribute_types, n, 1)),
                mapKeys(attributes), mapValues(attributes), arrayEnumerate(mapKeys(attributes)))) AS sender_hash
        FROM resources
        WHERE tenant = {tenant:String} AND id IN (
            SELECT resource_id FROM metric_series WHERE tenant = {tenant:String} AND metric = {metric:String})
    ) AS r ON r.id = s.resource_id
    GROUP BY if(sender_hash = 0, resource_id, sender_hash), scope_name, temporality, attributes_hash
    ORDER BY ids[1]
