import pytest

from tests.support.native import remove_native, require_native


@pytest.fixture(params=["native", "python"])
def implementation(request, monkeypatch):
    """Run a test with and without spanhouse-native."""
    if request.param == "python":
        remove_native(monkeypatch)
    else:
        require_native()
