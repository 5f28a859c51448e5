import os

import pytest


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    """Return an empty home directory. No variables of Spanhouse and OpenTelemetry are set."""
    for variable in [name for name in os.environ if name.startswith(("SPANHOUSE_", "OTEL_"))]:
        monkeypatch.delenv(variable)
    path = tmp_path / "home"
    path.mkdir()
    monkeypatch.setenv("HOME", str(path))
    monkeypatch.delenv("XDG_DATA_HOME", raising=False)
    monkeypatch.delenv("XDG_STATE_HOME", raising=False)
    return path
