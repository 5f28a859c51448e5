import os

import pytest

from tests.support.command import LONG_SEGMENT_AGE, running_server
from tests.support.earlier_version import extract_earlier_source


@pytest.fixture(autouse=True)
def _clear_configuration(tmp_path, monkeypatch):
    for variable in [name for name in os.environ if name.startswith(("SPANHOUSE_", "OTEL_"))]:
        monkeypatch.delenv(variable)
    monkeypatch.setenv("HOME", str(tmp_path))


@pytest.fixture
def earlier_source(tmp_path):
    return extract_earlier_source(tmp_path / "earlier")


@pytest.fixture
def server(tmp_path):
    """Run `spanhouse up` on an empty directory."""
    with running_server("up", tmp_path / "data", LONG_SEGMENT_AGE) as server:
        yield server
