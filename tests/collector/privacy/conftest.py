import pytest
from spanhouse_storage import native


@pytest.fixture(params=["native", "python"])
def implementation(request, monkeypatch):
    """Run a test with and without spanhouse-native."""
    if request.param == "python":
        monkeypatch.setattr(native, "is_available", lambda: False)
