"""Settings of the engines that tests start.

Compiling an expression takes up to a second, and the few rows of a test never repay it. Servers that start as they do
for users, and those of `make test-engines`, still compile.
"""

from spanhouse_storage import embedded

NO_COMPILATION = {"compile_expressions": 0, "compile_aggregate_expressions": 0, "compile_sort_description": 0}


def disable_compilation() -> None:
    """Apply the settings to the embedded stores of this process and of its forks."""
    embedded._SETTINGS.update(NO_COMPILATION)
