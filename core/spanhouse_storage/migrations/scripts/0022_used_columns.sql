ALTER TABLE trace_index ADD COLUMN IF NOT EXISTS uses SimpleAggregateFunction(groupBitOr, UInt16) DEFAULT 65535;
ALTER TABLE trace_index MODIFY SETTING min_compress_block_size = 4096;
