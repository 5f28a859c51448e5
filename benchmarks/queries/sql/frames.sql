SELECT
    -- Group spans into the frames of a log segment (otlp.proto), one for each resource.
    -- With a comment before SELECT, the store would count this as a write, which invalidates all cached results.
    {tenant:String} AS tenant,
    {received_at:UInt64} AS received_at,
    tuple([(tuple(arrayMap((key, text) -> (key, tuple(text)), resource.1, resource.2)), [(tuple(scope), spans)])])
    ::Tuple(resource_spans Array(Tuple(
        resource Tuple(attributes Array(Tuple(key String, value Tuple(string_value String)))),
        scope_spans Array(Tuple(
            scope Tuple(name String),
            spans Array(Tuple(
                trace_id FixedString(16), span_id FixedString(8), parent_span_id FixedString(8), name String, kind Int32,
                start_time_unix_nano UInt64, end_time_unix_nano UInt64,
                attributes Array(Tuple(key String, value Tuple(string_value String))),
                status Tuple(code Int32), flags UInt32))))))) AS traces
FROM
(
    SELECT resource, scope, groupArray((
        trace_id, span_id, parent_span_id, name, indexOf(['internal', 'server', 'client', 'producer', 'consumer'], kind),
        start, start + duration, arrayMap((key, text) -> (key, tuple(text)), attributes.1, attributes.2),
        tuple(if(failed, 2, 0)), 257)) AS spans
    FROM
    (
$spans
    )
    GROUP BY resource, scope
)
