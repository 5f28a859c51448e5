import pytest

from tests.support.coverage import disable_coverage_of_children


@pytest.fixture(autouse=True)
def _disable_coverage(monkeypatch):
    disable_coverage_of_children(monkeypatch)
