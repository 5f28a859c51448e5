ALTER TABLE call_halves ADD COLUMN IF NOT EXISTS is_batch Bool;
