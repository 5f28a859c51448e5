CREATE TABLE IF NOT EXISTS attribute_keys
(
    tenant LowCardinality(String),
    scope LowCardinality(String),
    key String,
    is_nested SimpleAggregateFunction(max, UInt8),
    last_seen SimpleAggregateFunction(max, DateTime('UTC'))
)
ENGINE = AggregatingMergeTree
ORDER BY (tenant, key, scope)
SETTINGS non_replicated_deduplication_window = 10000, fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1, auto_statistics_types = '', default_compression_codec = 'ZSTD(1)';

INSERT INTO attribute_keys
SELECT tenant, scope, key, max(type IN ('a', 'k')) AS is_nested, max(latest) AS last_seen
FROM
(
    SELECT tenant, list.1 AS scope, list.2 AS keys, list.3 AS types, max(ts)::DateTime('UTC') AS latest
    FROM
    (
        SELECT tenant, ts, arrayJoin(arrayConcat(
            [('span', attributes.keys::Array(String), attribute_types::String), ('instrumentation', scope_attributes.keys::Array(String), scope_attribute_types::String)],
            arrayMap((keys, types) -> ('event', keys::Array(String), types::String), events.attributes.keys, events.attribute_types),
            arrayMap((keys, types) -> ('link', keys::Array(String), types::String), links.attributes.keys, links.attribute_types))) AS list
        FROM spans
        WHERE match(attribute_types, '[ak]') OR notEmpty(scope_attribute_types) OR notEmpty(events.name) OR notEmpty(links.trace_id)
    )
    GROUP BY tenant, scope, keys, types
)
ARRAY JOIN keys AS key, splitByString('', types) AS type
WHERE scope != 'span' OR type IN ('a', 'k')
GROUP BY tenant, scope, key;
