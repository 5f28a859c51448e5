SELECT
    value AS name,
    arraySort(groupUniqArray(peer.service)) AS services,
    max(lacks_attribute) AS is_named_by_service,
    max(is_current) AS is_present,
    sum(s.rolled_rows) AS rolled_rows,
    sumIf(s.stored, is_current) AS stored,
    sumIf(s.requests, is_current) AS requests,
    sumIf(s.errors, is_current) AS errors,
    minIf(s.smallest, is_current AND s.stored > 0) AS smallest,
    maxIf(s.largest, is_current) AS largest,
    mapKeys(sumMapIf(s.buckets, is_current)) AS bucket_numbers,
    mapValues(sumMapIf(s.buckets, is_current)) AS weights,
    toUnixTimestamp64Milli(min(peer.earliest)) AS first_seen,
    toUnixTimestamp64Nano(max(s.latest)) AS last_seen,
    argMax((region, zone, host), (s.latest, s.resource_id)) AS location
FROM (

    SELECT resource_id, minute >= fromUnixTimestamp64Nano({from:Int64}, 'UTC') AS is_current, 1 AS rolled_rows,
        latest, stored, requests, errors, smallest, largest, buckets
    FROM resource_requests_1m
    WHERE tenant = {tenant:String} AND minute >= toDateTime({since:Int64}, 'UTC') AND toStartOfHour(minute) >= toStartOfHour(toDateTime({since:Int64}, 'UTC'))
    AND minute < toDateTime({until:Int64}, 'UTC') AND toStartOfHour(minute) <= toStartOfHour(toDateTime({until:Int64}, 'UTC'))
    AND (minute, version) IN (SELECT minute, max(version) FROM edge_versions_1m WHERE tenant = {tenant:String} AND minute >= toDateTime({since:Int64}, 'UTC') AND toStartOfHour(minute) >= toStartOfHour(toDateTime({since:Int64}, 'UTC'))
    AND minute < toDateTime({until:Int64}, 'UTC') AND toStartOfHour(minute) <= toStartOfHour(toDateTime({until:Int64}, 'UTC')) GROUP BY minute)
    AND (minute >= fromUnixTimestamp64Nano({rolled_from_0:Int64}, 'UTC') AND minute < fromUnixTimestamp64Nano({rolled_to_0:Int64}, 'UTC')) AND service != 'spanhouse-agent'
UNION ALL

    SELECT resource_id, ts >= fromUnixTimestamp64Nano({from:Int64}, 'UTC') AS is_current, 0 AS rolled_rows,
        max(ts) AS latest,
        countIf(is_current AND (kind IN ('server', 'consumer') AND NOT bitTest(marks, 4) OR parent_span_id = toFixedString('', 8))) AS stored,
        sumIf(adjusted_count, is_current AND (kind IN ('server', 'consumer') AND NOT bitTest(marks, 4) OR parent_span_id = toFixedString('', 8))) AS requests,
        sumIf(adjusted_count, is_current AND (kind IN ('server', 'consumer') AND NOT bitTest(marks, 4) OR parent_span_id = toFixedString('', 8)) AND (status = 'error' OR bitTest(marks, 5))) AS errors,
        minIf(least(duration, 2592000000000000), is_current AND (kind IN ('server', 'consumer') AND NOT bitTest(marks, 4) OR parent_span_id = toFixedString('', 8)))::UInt64 AS smallest,
        maxIf(least(duration, 2592000000000000), is_current AND (kind IN ('server', 'consumer') AND NOT bitTest(marks, 4) OR parent_span_id = toFixedString('', 8)))::UInt64 AS largest,
        sumMapIf(map(if(duration = 0, -32768, ceil(log2(least(duration, 2592000000000000)) * 32) - 1)::Int16, adjusted_count), is_current AND (kind IN ('server', 'consumer') AND NOT bitTest(marks, 4) OR parent_span_id = toFixedString('', 8)))::Map(Int16, Float64) AS buckets
    FROM all_spans
    WHERE tenant = {tenant:String} AND (ts >= fromUnixTimestamp64Nano({gap_from_0:Int64}, 'UTC') AND ts < fromUnixTimestamp64Nano({gap_to_0:Int64}, 'UTC')) AND service != 'spanhouse-agent'
    GROUP BY resource_id, is_current
) AS s
ANY LEFT JOIN (SELECT *, min(first_seen) OVER (PARTITION BY value) AS earliest FROM (
    SELECT id, service, attribute_value = '' AS lacks_attribute, first_seen, region, zone, host,
        toUnixTimestamp64Milli(first_seen) AS first_ms, last_ms,
        multiIf(lacks_attribute, service,
            {key:String} = 'service.instance.id' AND uniqExact(service) OVER (PARTITION BY attribute_value) > 1,
            concat(service, '/', attribute_value), attribute_value) AS value
    FROM
    (
        SELECT
            id,
            any(r.service) AS service,
            any(attributes) AS attribute,
            attribute[{key:String}] AS attribute_value,
            attribute[{region_by:String}] AS region,
            attribute['cloud.availability_zone'] AS zone,
            attribute['host.name'] AS host,
            min(r.first_seen) AS first_seen,
            toUnixTimestamp64Milli(max(r.last_seen)) AS last_ms
        FROM resources AS r WHERE tenant = {tenant:String} GROUP BY id
    ))) AS peer
    ON s.resource_id = peer.id
GROUP BY name
ORDER BY name
