"""Settings of the ClickHouse servers that tests start."""

# Neither its hours nor its days begin with those of UTC. The engine reads it from TZ, and ignores `<timezone>`.
SERVER_ZONE = "Asia/Kolkata"

# Compiling an expression takes up to a second, and the few rows of a test never repay it.
NO_COMPILATION = {"compile_expressions": 0, "compile_aggregate_expressions": 0, "compile_sort_description": 0}
