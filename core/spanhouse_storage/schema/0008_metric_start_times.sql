-- A series is first seen at the time of its first point, not when that point arrives: senders and Collectors queue points, and
-- `target_info` has to cover them. last_seen is still the time of arrival.
ALTER TABLE metric_series_mv MODIFY QUERY
WITH
    v -> substring(v, 3 + (length(v) > 129) + (length(v) > 16386) + (length(v) > 2097155)) AS content,
    v -> arraySum(i -> bitShiftLeft(bitAnd(reinterpretAsUInt8(substring(v, i + 2, 1)), 127)::UInt64, 7 * i), range(least(length(v), 11) - 1)) AS varint,
    v -> multiIf(
        v = '', '',
        v < '\x10', if(length(v) > 65536, replaceRegexpOne(toValidUTF8(substring(content(v), 1, 65536)), '\\x{FFFD}$', ''), content(v)),
        v < '\x18', if(v = '\x10\x01', 'true', 'false'),
        v < '\x21', toString(varint(v)::Int64),
        v < '\x2A', toString(reinterpretAsFloat64(substring(v, 2))),
        base64Encode(if(v < '\x3A' AND length(v) > 65536, '', substring(content(v), 1, 65536)))) AS as_text,
    list -> CAST((arraySlice(list.key, 1, 1024), arraySlice(arrayMap(a -> as_text(a.value), list), 1, 1024)), 'Map(String, String)') AS as_map,
    list -> substring(arrayStringConcat(arrayMap(a -> transform(reinterpretAsUInt8(a.value), [10, 16, 24, 33, 42, 50, 58], ['s', 'b', 'i', 'd', 'a', 'k', 'x'], 'n'), list)), 1, 1024) AS as_types
SELECT
    tenant, metric, series, type, unit, description, temporality, monotonic, service, resource_id, scope_name,
    as_map(list) AS attributes,
    as_types(list) AS attribute_types,
    fromUnixTimestamp64Milli(intDiv(if(earliest BETWEEN received_at - 30 * 86400 * 1000000000 AND received_at, earliest, received_at), 1000000)::Int64, 'UTC') AS first_seen,
    fromUnixTimestamp64Milli(intDiv(received_at, 1000000)::Int64, 'UTC') AS last_seen
FROM
(
    SELECT
        tenant, received_at, metric, series, type, unit, description, temporality, monotonic, service, resource_id, scope_name,
        attributes AS list,
        arrayMin(arrayConcat(numbers.time_unix_nano, histograms.time_unix_nano, exponential_histograms.time_unix_nano, summaries.time_unix_nano)) AS earliest
    FROM metrics_in
    ARRAY JOIN series, attributes
    WHERE series != 0
    LIMIT 1 BY tenant, series
);

-- Make the tiers of hours again in which the start time of a counter changed. They took a Collector that restarted for a restart
-- of the counters that it scrapes, and added their whole values. The rollup skips hours of which points have been deleted.
INSERT INTO metric_arrivals (tenant, until, arrived)
SELECT DISTINCT tenant, until, now64(3, 'UTC') FROM metric_numbers_1h WHERE first_started != last_started;
