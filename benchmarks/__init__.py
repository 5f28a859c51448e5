"""Performance measurements. `make help` lists the commands; docs/internals/performance.md shows the results."""
