ALTER TABLE spans_v2 ADD COLUMN IF NOT EXISTS class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5), ADD COLUMN IF NOT EXISTS workload LowCardinality(String);
ALTER TABLE important_spans ADD COLUMN IF NOT EXISTS class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5), ADD COLUMN IF NOT EXISTS workload LowCardinality(String);
ALTER TABLE red_1d
    ADD COLUMN IF NOT EXISTS environment LowCardinality(String),
    ADD COLUMN IF NOT EXISTS class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    ADD COLUMN IF NOT EXISTS request LowCardinality(String),
    ADD COLUMN IF NOT EXISTS workload LowCardinality(String),
    ADD COLUMN IF NOT EXISTS graphql_errors SimpleAggregateFunction(sum, Float64),
    MODIFY ORDER BY (tenant, toStartOfMonth(day), service, operation, kind, entry, day, environment, class, request, workload);

ALTER TABLE red_1h
    ADD COLUMN IF NOT EXISTS environment LowCardinality(String),
    ADD COLUMN IF NOT EXISTS class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    ADD COLUMN IF NOT EXISTS request LowCardinality(String),
    ADD COLUMN IF NOT EXISTS workload LowCardinality(String),
    ADD COLUMN IF NOT EXISTS graphql_errors SimpleAggregateFunction(sum, Float64),
    MODIFY ORDER BY (tenant, toStartOfDay(hour), service, operation, kind, entry, hour, environment, class, request, workload);

ALTER TABLE red_1m
    ADD COLUMN IF NOT EXISTS environment LowCardinality(String),
    ADD COLUMN IF NOT EXISTS class Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5),
    ADD COLUMN IF NOT EXISTS request LowCardinality(String),
    ADD COLUMN IF NOT EXISTS workload LowCardinality(String),
    ADD COLUMN IF NOT EXISTS graphql_errors SimpleAggregateFunction(sum, Float64),
    MODIFY ORDER BY (tenant, toStartOfHour(minute), service, operation, kind, entry, minute, environment, class, request, workload);
