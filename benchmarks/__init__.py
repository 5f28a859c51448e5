"""Performance measurements for `make bench NAME=…`. docs/internals/performance.md shows the results."""
