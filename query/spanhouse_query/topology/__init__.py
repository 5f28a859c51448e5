"""The topology of peers: what `service_map.topology` finds in spans, with what peers report as metrics."""
