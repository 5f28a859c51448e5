"""A deletion that meets a promotion or another task."""

from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import anyio
import pytest
from spanhouse_cli.api import Api
from spanhouse_storage import DataDirectory
from spanhouse_storage.deletion import steps
from spanhouse_storage.deletion.coordination import wait_for_copies
from spanhouse_storage.promotion.files import Progress, PromotionFiles

from tests.server.deletion.personal_data import MARKER
from tests.support.polling import eventually

pytestmark = pytest.mark.slow


def test_promotion_ends_a_deletion_and_refuses_others_until_it_is_done(tenant, monkeypatch):
    async def begin_promotion(*_):
        files.directory.mkdir()
        files.write_progress(Progress(phase="copying"))

    traffic, files = tenant.fill(), PromotionFiles(DataDirectory(tenant.directory))
    monkeypatch.setattr(steps, "record_references", begin_promotion)
    for path in ("/deletions", "/deletions/preview"):
        assert "`spanhouse promote` is copying" in tenant.send(path, {"where": MARKER}, 409)["detail"]

    files.write_progress(Progress(phase="done"))
    assert tenant.send("/deletions/preview", {"where": MARKER})["spans"] == traffic.marked_spans


def test_command_waits_for_another_task(tenant, capsys):
    refusals = [(409, b'{"detail": "a backup is still running"}')]

    def request(*arguments, **options):
        return refusals.pop() if refusals else tenant._api.request(*arguments, **options)

    api = Api(None, tenant.name, find=lambda _: SimpleNamespace(url="", request=request))

    assert api.follow("/api/v1/deletions/preview", {"where": MARKER})["tenant"] == tenant.name
    assert "Waiting for another task" in capsys.readouterr().err


def test_deletion_waits_for_a_copy_that_another_process_makes(tenant):
    store = tenant.store
    copy = f"INSERT INTO important_spans (tenant, ts) SELECT '{tenant.name}', now() FROM numbers(1) WHERE NOT sleep(2)"

    def exists(rows):
        return anyio.run(store.queries.rows, f"SELECT 1 FROM {rows}").rows

    with ThreadPoolExecutor() as threads:
        copying = threads.submit(store.command, copy)  # passes no gate of this process
        eventually(lambda: copying.done() or exists("system.processes WHERE query_kind = 'Insert'"))
        anyio.run(wait_for_copies, store, store.queries)

        assert exists(f"important_spans WHERE tenant = '{tenant.name}'")
