-- The engine adds 5 MB to the size of each part when it chooses merges. By default, it thus rewrites a small table with every five inserts.
ALTER TABLE trace_index MODIFY SETTING merge_selector_base = 10;
ALTER TABLE red_1m MODIFY SETTING merge_selector_base = 10;
ALTER TABLE red_1h MODIFY SETTING merge_selector_base = 10;
ALTER TABLE red_1d MODIFY SETTING merge_selector_base = 10;
ALTER TABLE arrivals MODIFY SETTING merge_selector_base = 10;
ALTER TABLE long_spans MODIFY SETTING merge_selector_base = 10;

-- Parts with old senders then stay apart from new ones, so a query of recent senders can skip them. Existing parts get the index with their next merge.
ALTER TABLE resources MODIFY SETTING merge_selector_base = 10;
ALTER TABLE log_resources MODIFY SETTING merge_selector_base = 10;
ALTER TABLE resources ADD INDEX IF NOT EXISTS services service TYPE set(0) GRANULARITY 1;
ALTER TABLE resources ADD INDEX IF NOT EXISTS times last_seen TYPE minmax GRANULARITY 1;
ALTER TABLE log_resources ADD INDEX IF NOT EXISTS times last_seen TYPE minmax GRANULARITY 1;

-- For the few pins and examples of incidents, which get late spans at any age.
ALTER TABLE important_traces ADD INDEX IF NOT EXISTS reasons reason TYPE set(0) GRANULARITY 1;

-- Otherwise the search for each trace reads a granule of every day.
ALTER TABLE important_traces ADD INDEX IF NOT EXISTS traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1;
ALTER TABLE important_spans ADD INDEX IF NOT EXISTS traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1;
ALTER TABLE important_logs ADD INDEX IF NOT EXISTS traces trace_id TYPE bloom_filter(0.0001) GRANULARITY 1;
