ALTER TABLE service_edges_1m
    ADD COLUMN IF NOT EXISTS environment LowCardinality(String),
    ADD COLUMN IF NOT EXISTS view UInt8,
    ADD COLUMN IF NOT EXISTS workload_client LowCardinality(String);

ALTER TABLE service_edges_1h
    ADD COLUMN IF NOT EXISTS environment LowCardinality(String),
    ADD COLUMN IF NOT EXISTS view UInt8,
    ADD COLUMN IF NOT EXISTS workload_client LowCardinality(String);

ALTER TABLE service_edges_1d
    ADD COLUMN IF NOT EXISTS environment LowCardinality(String),
    ADD COLUMN IF NOT EXISTS view UInt8,
    ADD COLUMN IF NOT EXISTS workload_client LowCardinality(String);
