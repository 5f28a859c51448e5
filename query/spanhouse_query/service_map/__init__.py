"""The service map, a graph of the calls between services, and its analyses (docs/reference/service-map.md)."""
