ALTER TABLE red_1d ADD COLUMN IF NOT EXISTS client_errors SimpleAggregateFunction(sumMap, Map(UInt16, Float64));
ALTER TABLE red_1h ADD COLUMN IF NOT EXISTS client_errors SimpleAggregateFunction(sumMap, Map(UInt16, Float64));
ALTER TABLE red_1m ADD COLUMN IF NOT EXISTS client_errors SimpleAggregateFunction(sumMap, Map(UInt16, Float64));
