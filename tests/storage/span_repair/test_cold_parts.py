"""The repair of a server that has moved old spans to a real S3 server."""

import time
from contextlib import ExitStack, closing

import anyio
import pytest
from spanhouse_storage import Retention, ServerConfig, StoreConfig, apply_retention, migrate, open_store
from spanhouse_storage.config import ColdStorage
from spanhouse_storage.span_key import with_stable_key
from spanhouse_storage.span_repair.exchange import TableExchange

from tests.support.former_key import read_definition, use_former_key
from tests.support.native import require_native
from tests.support.polling import eventually
from tests.support.programs import require_program
from tests.support.s3_server import S3Server, tiered_server
from tests.support.spans import SECOND, request, segment, span

DAY = 86_400
_DISKS = "SELECT disk_name AS disk FROM system.parts WHERE table = 'spans_v2' AND active ORDER BY min_time"


@pytest.mark.slow
def test_cold_spans_return_to_the_cold_volume(tmp_path):
    require_native()
    s3 = S3Server(require_program("weed"), tmp_path / "s3")
    spans = [span(start=time.time_ns() - age * DAY * SECOND) for age in (4, 0)]
    (tmp_path / "segment").write_bytes(segment([request({"cart": spans}).SerializeToString()]))
    with ExitStack() as stack:
        stack.callback(s3.kill)
        s3.start()
        server = stack.enter_context(tiered_server(tmp_path / "server", s3))
        store = stack.enter_context(closing(open_store(StoreConfig(engine=ServerConfig(url=server.url)))))
        migrate(store)
        use_former_key(store)
        apply_retention(store, Retention(cold=ColdStorage(policy="tiered", volume="cold", after=2 * DAY)))
        store.insert_segment(tmp_path / "segment", "first")
        eventually(lambda: store.rows(_DISKS)[0]["disk"] != "default")
        disks, definition = store.rows(_DISKS), read_definition(store)

        assert anyio.run(TableExchange(store).run)

        eventually(lambda: store.rows(_DISKS) == disks)
        assert read_definition(store) == with_stable_key(definition)
        assert len(store.rows("SELECT span_id FROM spans_v2")) == 2
