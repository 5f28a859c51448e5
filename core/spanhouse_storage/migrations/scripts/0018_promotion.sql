ALTER TABLE service_edges_1h MODIFY SETTING non_replicated_deduplication_window = 1000, replicated_deduplication_window_seconds = 604800;
ALTER TABLE service_edges_1d MODIFY SETTING non_replicated_deduplication_window = 1000, replicated_deduplication_window_seconds = 604800;
ALTER TABLE edge_hours MODIFY SETTING non_replicated_deduplication_window = 1000, replicated_deduplication_window_seconds = 604800;
ALTER TABLE edge_days MODIFY SETTING non_replicated_deduplication_window = 1000, replicated_deduplication_window_seconds = 604800;
