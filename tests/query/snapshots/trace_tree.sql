SELECT
    hex(trace_id), hex(span_id), hex(parent_span_id), service, name, kind, status,
    (toUnixTimestamp64Nano(ts) + if(bitTest(marks, 0), 0, clock_offset)) AS start, if(start < toUnixTimestamp64Nano(ts), duration, least(duration, 2592000000000000)), resource_id, status_message,
    (arrayFirst(e -> e.name = 'exception', events).attributes AS thrown)['exception.type'],
    thrown['exception.message'], toUnixTimestamp64Nano(ts) + clock_offset - start
FROM all_spans
WHERE trace_id IN {trace_ids:Array(FixedString(16))}
