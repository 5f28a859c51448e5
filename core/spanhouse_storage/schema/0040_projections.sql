-- Pods come and go, so `resources` and `metric_series` grow with the history. With these projections, questions about
-- the present do not read the pods that have ended. Results do not depend on them. ClickHouse adds them to the existing
-- parts in the background. A deletion drops them from its parts: if it rebuilt them, they would keep the deleted rows.

-- The table is ordered by a hash, so each of its granules has some recent resources.
ALTER TABLE resources MODIFY SETTING deduplicate_merge_projection_mode = 'rebuild', lightweight_mutation_projection_mode = 'drop';

ALTER TABLE resources ADD PROJECTION IF NOT EXISTS by_time (SELECT * ORDER BY tenant, last_seen);

ALTER TABLE resources MATERIALIZE PROJECTION by_time SETTINGS alter_sync = 0, mutations_sync = 0;

-- A query uses this one only if it has the same aggregates: see `ALL_METRICS` in the query service.
ALTER TABLE metric_series MODIFY SETTING deduplicate_merge_projection_mode = 'rebuild', lightweight_mutation_projection_mode = 'drop';

ALTER TABLE metric_series ADD PROJECTION IF NOT EXISTS by_metric
(
    SELECT tenant, metric, type, unit, temporality, monotonic, min(first_seen), max(last_seen), argMax(description, last_seen)
    GROUP BY tenant, metric, type, unit, temporality, monotonic
);

ALTER TABLE metric_series MATERIALIZE PROJECTION by_metric SETTINGS alter_sync = 0, mutations_sync = 0;
