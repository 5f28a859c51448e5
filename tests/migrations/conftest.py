import pytest

from tests.support.earlier_version import SEVENTH_COMMIT, extract_earlier_source


@pytest.fixture(scope="session")
def last_release(tmp_path_factory):
    """Return the PYTHONPATH of release 0.6.0 without its native module, so that its views convert the data."""
    return extract_earlier_source(tmp_path_factory.mktemp("release") / "source", SEVENTH_COMMIT)
