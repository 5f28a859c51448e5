-- The steps in one_layout/ have moved the rows of these tables.
DROP TABLE IF EXISTS all_spans;
DROP TABLE IF EXISTS edge_minutes SYNC SETTINGS max_table_size_to_drop = 0;
DROP TABLE IF EXISTS edge_hours SYNC;
DROP TABLE IF EXISTS edge_days SYNC;
DROP TABLE IF EXISTS displaced_spans SYNC;
DROP TABLE IF EXISTS spans SYNC SETTINGS max_table_size_to_drop = 0;
DROP TABLE IF EXISTS call_halves SYNC SETTINGS max_table_size_to_drop = 0;

-- Pinned traces outlive the other copies of their day.
ALTER TABLE important_spans ADD COLUMN IF NOT EXISTS is_pinned UInt8;
ALTER TABLE important_logs ADD COLUMN IF NOT EXISTS is_pinned UInt8;
ALTER TABLE log_resources ADD COLUMN IF NOT EXISTS is_pinned SimpleAggregateFunction(max, UInt8);
ALTER TABLE important_spans MODIFY SETTING ttl_only_drop_parts = 0;
ALTER TABLE important_logs MODIFY SETTING ttl_only_drop_parts = 0;
ALTER TABLE important_traces MODIFY SETTING ttl_only_drop_parts = 0;
