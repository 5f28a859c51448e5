"""The topology: a map of service instances with location and health, and their calls (docs/guides/service-map.md)."""
