"""Settings of the ClickHouse servers that tests start.

Compiling an expression takes up to a second, and the few rows of a test never repay it.
"""

NO_COMPILATION = {"compile_expressions": 0, "compile_aggregate_expressions": 0, "compile_sort_description": 0}
