"""A collector starts although the cluster does not take its retention yet."""

from contextlib import AsyncExitStack
from pathlib import Path

import anyio
import pytest
from spanhouse_server import store_setup
from spanhouse_server.configuration.settings import Settings
from spanhouse_storage import StoreError, StoreUnavailable, apply_retention
from spanhouse_storage.config import ColdStorage
from spanhouse_storage.retention.cold_storage import check_cold_storage

from tests.collector.conftest import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

SETTINGS = Settings(data_dir=Path("unused"))
HAS_TTL = "SELECT 1 FROM system.tables WHERE name = 'spans_v2' AND engine_full LIKE '% TTL %'"


async def test_retention_is_set_once_the_tables_are_free(store, monkeypatch, caplog):
    errors = [StoreUnavailable("an earlier change is not finished")]

    def apply_unless_busy(*arguments):
        if errors:
            raise errors[0]
        return apply_retention(*arguments)

    monkeypatch.setattr(store_setup, "apply_retention", apply_unless_busy)
    monkeypatch.setattr(store_setup, "_RETENTION_WAIT_SECONDS", 0.05)
    monkeypatch.setattr(store_setup, "_RETENTION_RETRY_SECONDS", 0.05)
    caplog.set_level("INFO")
    async with AsyncExitStack() as stack:
        await anyio.to_thread.run_sync(store_setup.prepare_for_inserts, store, SETTINGS, stack)
        assert "continuing in the background" in caplog.text
        assert not store.rows(HAS_TTL)

        errors.clear()
        await wait_until(lambda: "changed the retention" in caplog.text)
    assert store.rows(HAS_TTL)


async def test_error_that_a_retry_cannot_solve_ends_the_start(store, monkeypatch):
    def deny(*_):
        raise StoreError("not enough privileges")

    monkeypatch.setattr(store_setup, "apply_retention", deny)
    async with AsyncExitStack() as stack:
        with pytest.raises(StoreError, match="not enough privileges"):
            store_setup.prepare_for_inserts(store, SETTINGS, stack)


@pytest.mark.parametrize(("policy", "message"), [("tiered", "does not exist"), ("default", "has no volume 'cold'")])
def test_servers_of_a_cluster_need_the_cold_volume(store, policy, message):
    with pytest.raises(StoreError, match=message):
        check_cold_storage(store, ColdStorage(policy=policy, volume="cold", after=86_400))
