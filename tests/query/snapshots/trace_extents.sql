SELECT
    trace_id, spans, toUnixTimestamp64Nano(first) AS first_ns, toUnixTimestamp64Nano(last) AS last_ns, corrected,
    truncated, (SELECT count() FROM spans) AS spans_of_views
FROM trace_index
PREWHERE tenant = {tenant:String} AND trace_id IN {trace_ids:Array(FixedString(16))}
