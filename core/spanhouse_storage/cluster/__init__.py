"""ClickHouse clusters with replicas and shards (docs/adr/0024)."""
