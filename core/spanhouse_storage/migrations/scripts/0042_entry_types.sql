ALTER TABLE spans_v2 ADD COLUMN IF NOT EXISTS entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7);
ALTER TABLE important_spans ADD COLUMN IF NOT EXISTS entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7);
ALTER TABLE red_1d
    ADD COLUMN IF NOT EXISTS entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    ADD COLUMN IF NOT EXISTS implied_errors SimpleAggregateFunction(sum, Float64),
    ADD COLUMN IF NOT EXISTS declared SimpleAggregateFunction(sum, UInt64),
    MODIFY ORDER BY (tenant, toStartOfMonth(day), service, operation, kind, entry, day, environment, class, request, workload, entry_type);

ALTER TABLE red_1h
    ADD COLUMN IF NOT EXISTS entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    ADD COLUMN IF NOT EXISTS implied_errors SimpleAggregateFunction(sum, Float64),
    ADD COLUMN IF NOT EXISTS declared SimpleAggregateFunction(sum, UInt64),
    MODIFY ORDER BY (tenant, toStartOfDay(hour), service, operation, kind, entry, hour, environment, class, request, workload, entry_type);

ALTER TABLE red_1m
    ADD COLUMN IF NOT EXISTS entry_type Enum8('unknown' = 0, 'none' = 1, 'root' = 2, 'remote' = 3, 'local' = 4, 'step' = 5, 'nested' = 6, 'repeated' = 7),
    ADD COLUMN IF NOT EXISTS implied_errors SimpleAggregateFunction(sum, Float64),
    ADD COLUMN IF NOT EXISTS declared SimpleAggregateFunction(sum, UInt64),
    MODIFY ORDER BY (tenant, toStartOfHour(minute), service, operation, kind, entry, minute, environment, class, request, workload, entry_type);
