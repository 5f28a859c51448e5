from contextlib import closing

import pytest
from spanhouse_storage import EmbeddedConfig, StoreUnavailable
from spanhouse_storage.engine.client_settings import LOAD_SETTINGS
from spanhouse_storage.engine.embedded import EmbeddedEngine


def test_closed_engine_releases_the_process_although_a_client_was_left_open(tmp_path):
    with closing(EmbeddedEngine(EmbeddedConfig(path=tmp_path / "first"))) as first:
        forgotten = first.client()
        assert forgotten.command("SELECT 1") == 1
    with pytest.raises(StoreUnavailable):
        first.client()
    with closing(EmbeddedEngine(EmbeddedConfig(path=tmp_path / "second"))) as second:
        assert second.client().command("SELECT 2") == 2


@pytest.mark.slow
def test_engine_that_saves_memory_reads_small_blocks_but_inserts_segments_as_usual(tmp_path):
    block_size = "SELECT getSetting('max_block_size')"
    with closing(EmbeddedEngine(EmbeddedConfig(path=tmp_path, saves_memory=True))) as engine:
        assert engine.client().command(block_size) == 8192
        merge_block_size = "SELECT value FROM system.merge_tree_settings WHERE name = 'merge_max_block_size'"
        assert engine.client().command(merge_block_size) == 1024
        assert engine.client({**LOAD_SETTINGS, "log_comment": "a"}).command(block_size) == 65409


@pytest.mark.slow
def test_large_groupings_use_the_directory_of_the_engine(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", "/proc")  # has no space
    spilling = "max_bytes_before_external_group_by = 1000000, max_bytes_ratio_before_external_group_by = 0"
    sql = f"SELECT count() FROM (SELECT number FROM numbers(2000000) GROUP BY number) SETTINGS {spilling}"
    with closing(EmbeddedEngine(EmbeddedConfig(path=tmp_path))) as engine:
        assert engine.client().command(sql) == 2_000_000
