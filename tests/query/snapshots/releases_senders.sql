SELECT
    service,
    environment,
    version,
    toUnixTimestamp64Milli(min(first)) * 1000000 AS start,
    toUnixTimestamp64Milli(max(last)) * 1000000 AS end,
    groupArray(id) AS resources
FROM
(
    SELECT
        id,
        any(r.service) AS service,
        any(arrayFirst(value -> value != '', [attributes['deployment.environment.name'], attributes['deployment.environment']])) AS environment,
        any(attributes['service.version']) AS version,
        min(first_seen) AS first,
        max(last_seen) AS last,
        min(only_metrics) AS lacks_spans,
        min(lacks_spans) OVER (PARTITION BY service) AS service_lacks_spans
    FROM resources AS r
    WHERE tenant = {tenant:String}
        AND (empty({services:Array(String)}) AND r.service != 'spanhouse-agent' OR r.service IN {services:Array(String)})
    GROUP BY id
)
WHERE version != '' AND lacks_spans = service_lacks_spans
GROUP BY service, environment, version, toStartOfFiveMinutes(first)
ORDER BY service, environment, version, start
