-- The steps in one_layout/ have moved the rows of these tables.
DROP TABLE IF EXISTS all_spans;
DROP TABLE IF EXISTS edge_minutes SYNC SETTINGS max_table_size_to_drop = 0;
DROP TABLE IF EXISTS edge_hours SYNC;
DROP TABLE IF EXISTS edge_days SYNC;
DROP TABLE IF EXISTS displaced_spans SYNC;
DROP TABLE IF EXISTS spans SYNC SETTINGS max_table_size_to_drop = 0;
DROP TABLE IF EXISTS call_halves SYNC SETTINGS max_table_size_to_drop = 0;
