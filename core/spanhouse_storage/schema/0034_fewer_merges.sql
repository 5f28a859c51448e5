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
-- The second expression finds the few services that are stored as namespace/name.
ALTER TABLE resources ADD INDEX IF NOT EXISTS senders (last_seen, position(service, '/')) TYPE minmax GRANULARITY 1;
ALTER TABLE log_resources ADD INDEX IF NOT EXISTS senders last_seen TYPE minmax GRANULARITY 1;
