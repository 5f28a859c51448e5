"""The service map, a graph of the calls between services, and its analyses (docs/guides/service-map.md)."""
