-- The edges of a minute, hour or day are inserted together with the row that activates their version (docs/adr/0007), so no replica
-- has one without the other. That row has a `stamp`, no client, no server and no calls. `announced` is the number of the other rows.
-- The stamp of a minute is its version.
--
-- Processes of schema 5 only know the tables of versions, so these get a copy of each activating row. The views contain the
-- activating rows, and the versions that these processes wrote.
ALTER TABLE service_edges_1m ADD COLUMN IF NOT EXISTS stamp UInt64, ADD COLUMN IF NOT EXISTS announced UInt32;

ALTER TABLE edge_minutes ADD COLUMN IF NOT EXISTS is_copy Bool;

CREATE VIEW IF NOT EXISTS edge_versions_1m AS
SELECT tenant, minute, stamp, version FROM service_edges_1m WHERE client = '' AND server = '' AND stamp > 0
UNION ALL
SELECT tenant, minute, version AS stamp, version FROM edge_minutes WHERE NOT is_copy;

ALTER TABLE service_edges_1h ADD COLUMN IF NOT EXISTS stamp UInt64, ADD COLUMN IF NOT EXISTS announced UInt32;

ALTER TABLE edge_hours ADD COLUMN IF NOT EXISTS is_copy Bool;

CREATE VIEW IF NOT EXISTS edge_versions_1h AS
SELECT tenant, hour, stamp, version FROM service_edges_1h WHERE client = '' AND server = '' AND stamp > 0
UNION ALL
SELECT tenant, hour, stamp, version FROM edge_hours WHERE NOT is_copy;

ALTER TABLE service_edges_1d ADD COLUMN IF NOT EXISTS stamp UInt64, ADD COLUMN IF NOT EXISTS announced UInt32;

ALTER TABLE edge_days ADD COLUMN IF NOT EXISTS is_copy Bool;

CREATE VIEW IF NOT EXISTS edge_versions_1d AS
SELECT tenant, day, stamp, version FROM service_edges_1d WHERE client = '' AND server = '' AND stamp > 0
UNION ALL
SELECT tenant, day, stamp, version FROM edge_days WHERE NOT is_copy;
