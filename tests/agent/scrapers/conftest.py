import pytest

from tests.agent.scrapers.simulated_host import SimulatedHost


@pytest.fixture
def host(tmp_path, monkeypatch):
    return SimulatedHost(tmp_path / "host", monkeypatch)
