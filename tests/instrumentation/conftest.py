import os

import pytest


@pytest.fixture(autouse=True)
def _disable_coverage(monkeypatch):
    """Measure no coverage in child processes, because that adds threads and exit handlers."""
    for name in [name for name in os.environ if name.startswith("COVERAGE_PROCESS")]:
        monkeypatch.delenv(name)
