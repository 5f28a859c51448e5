SELECT min(place).1 AS start, lower(hex(min(place).2)) AS id
FROM
(
    SELECT
        place,
        intDiv(
            sum(bytes) OVER (ORDER BY place ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW), {part_bytes:UInt64}
        ) AS part
    FROM
    (
        SELECT ((toUnixTimestamp64Nano(ts) + clock_offset)::UInt64, span_id) AS place, 100 + byteSize(name, status_message, attributes, events, links) AS bytes
        FROM all_spans
        WHERE trace_id IN {trace_ids:Array(FixedString(16))}
    )
)
GROUP BY part
ORDER BY part
