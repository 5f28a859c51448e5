import os


def disable_coverage_of_children(monkeypatch):
    """Measure no coverage in child processes, because that adds threads, exit handlers and calls of SQLite."""
    for name in [name for name in os.environ if name.startswith("COVERAGE_PROCESS")]:
        monkeypatch.delenv(name)
