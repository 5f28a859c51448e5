"""The topology: service instances with location and health, and their calls (docs/reference/service-map.md)."""
