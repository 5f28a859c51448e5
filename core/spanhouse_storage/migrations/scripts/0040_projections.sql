ALTER TABLE resources MODIFY SETTING deduplicate_merge_projection_mode = 'rebuild', lightweight_mutation_projection_mode = 'drop';
ALTER TABLE resources ADD PROJECTION IF NOT EXISTS by_time (SELECT * ORDER BY tenant, last_seen);
ALTER TABLE resources MATERIALIZE PROJECTION by_time SETTINGS alter_sync = 0, mutations_sync = 0;
ALTER TABLE metric_series MODIFY SETTING deduplicate_merge_projection_mode = 'rebuild', lightweight_mutation_projection_mode = 'drop';
ALTER TABLE metric_series ADD PROJECTION IF NOT EXISTS by_metric
(
    SELECT tenant, metric, type, unit, temporality, monotonic, min(first_seen), max(last_seen), argMax(description, last_seen)
    GROUP BY tenant, metric, type, unit, temporality, monotonic
);

ALTER TABLE metric_series MATERIALIZE PROJECTION by_metric SETTINGS alter_sync = 0, mutations_sync = 0;
