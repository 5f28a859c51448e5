-- layout: a line of JSON as it was sent, with control characters in place of the values that other columns have.
-- 1 is the next attribute after `first_member`, 2 `body`, 3 `severity_text`, 4 `trace_id` and 5 `span_id`.
-- A value that the sender spelled differently stays in the layout. 6 before 1 then skips its attribute.
-- Only spanhouse-native writes it. It is empty if `body` is the line, if the body was a map, and if the record was truncated.
ALTER TABLE logs ADD COLUMN IF NOT EXISTS layout String CODEC(ZSTD(1));

ALTER TABLE important_logs ADD COLUMN IF NOT EXISTS layout String CODEC(ZSTD(1));
