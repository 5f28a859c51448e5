import anyio
import pytest
from spanhouse_server.privacy.common_key import _create_key
from spanhouse_storage.backup.settings import read_settings

pytestmark = pytest.mark.slow


def test_first_key_of_a_store_stays_and_is_no_setting(store):
    first, second = (anyio.run(_create_key, store.queries) for _ in range(2))

    assert first == second
    assert anyio.run(read_settings, store.queries)["documents"] == []
