import asyncio
import time
from contextlib import nullcontext

import pytest
from spanhouse_storage import DataDirectory, EmbeddedConfig, Retention, StoreConfig, apply_retention
from spanhouse_storage.backup.archive import open_archive
from spanhouse_storage.backup.creation import back_up_all
from spanhouse_storage.backup.restoration import restoring

from tests.support.spans import SECOND, request, segment, span

DAY = 86_400
COUNTS = """
SELECT (SELECT count() FROM all_spans) AS spans, (SELECT sum(spans) FROM trace_index) AS indexed,
    (SELECT count() FROM audit_log) AS records, (SELECT count() FROM alert_acts) AS rules
"""


@pytest.mark.not_on_cluster
def test_restore_keeps_waiting_and_expired_data_exactly_once(embedded_stores, tmp_path):
    old, new = DataDirectory(tmp_path / "old"), DataDirectory(tmp_path / "new")
    start = time.time_ns() - 3 * DAY * SECOND
    names = ("log/traces/1.frames", "log/traces/2.frames", "quarantine/traces/3.frame")
    files = {name: segment([request({"shop": [span(start=start)]}).SerializeToString()]) for name in names}
    for name, content in files.items():
        (old.path / name).parent.mkdir(parents=True, exist_ok=True)
        (old.path / name).write_bytes(content + (content[:20] if name == names[1] else b""))  # an unfinished write
    with embedded_stores.open(old.engine) as store:
        apply_retention(store, Retention(spans=DAY, audit=DAY))
        store.command("SYSTEM STOP MERGES")  # as if the rows expired after the backup
        store.insert_segment(old.path / names[0], "1")
        store.command(f"INSERT INTO audit_log (at) VALUES ({start // 10**6})")
        store.command("INSERT INTO alert_acts (kind) VALUES ('rule_group')")
        path, _ = asyncio.run(back_up_all(store, old, tmp_path, print, pause=nullcontext, reserve=0))

    new.path.mkdir()
    config = StoreConfig(engine=EmbeddedConfig(path=new.engine))
    with open_archive(path) as archive, restoring(archive, new, config, print):
        assert {name: (new.path / name).read_bytes() for name in names} == files

    with embedded_stores.reopen(new.engine) as store:
        for retention, spans, records in ((None, 2, 1), (Retention(), 2, 1), (Retention(spans=DAY, audit=DAY), 0, 0)):
            if retention:
                apply_retention(store, retention)
            else:
                assert store.rows(COUNTS)[0]["spans"] == 1
                store.insert_segment(new.path / names[0], "1")
                store.insert_segment(new.path / names[1], "2")
            for table in ("spans_v2", "trace_index", "audit_log", "alert_acts"):
                store.command(f"OPTIMIZE TABLE {table} FINAL")
            assert store.rows(COUNTS) == [{"spans": spans, "indexed": spans, "records": records, "rules": 1}]
