SELECT DISTINCT (toUnixTimestamp64Nano(ts) + clock_offset)::UInt64 AS start, lower(hex(span_id)) AS id
FROM all_spans
WHERE trace_id IN {trace_ids:Array(FixedString(16))} AND ((toUnixTimestamp64Nano(ts) + clock_offset)::UInt64, span_id) >= ({since:UInt64}, unhex({since_id:String})::FixedString(8))
    AND ({open:Bool} OR ((toUnixTimestamp64Nano(ts) + clock_offset)::UInt64, span_id) < ({until:UInt64}, unhex({until_id:String})::FixedString(8)))
ORDER BY start, id
LIMIT 1 OFFSET {spans:UInt32}
