from contextlib import closing

import pytest
from spanhouse_storage import EmbeddedConfig, StoreUnavailable
from spanhouse_storage.embedded import EmbeddedEngine


def test_closed_engine_releases_the_process_although_a_client_was_left_open(tmp_path):
    with closing(EmbeddedEngine(EmbeddedConfig(path=tmp_path / "first"))) as first:
        forgotten = first.client()
        assert forgotten.command("SELECT 1") == 1
    with pytest.raises(StoreUnavailable):
        first.client()
    with closing(EmbeddedEngine(EmbeddedConfig(path=tmp_path / "second"))) as second:
        assert second.client().command("SELECT 2") == 2
