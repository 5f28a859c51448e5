"""Records of alerting as earlier releases stored them, and single steps of the migration."""

import json
from contextlib import closing

from spanhouse_alerting.commits.encoding import RecordDecoder, encode_record
from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.rows import insert_rows, select_rows

_VERSIONS = "SELECT body FROM alert_changes WHERE tenant = {tenant:String} AND kind = {kind:String} ORDER BY version"


async def run_steps(store, *steps):
    """Run each step twice, as after an interruption."""
    upgrade = Upgrade(store, 42, print)
    with closing(upgrade.pool):
        for step in steps * 2:
            await step(upgrade)


async def store_record(store, tenant, record, *, without=(), version=1, **members):
    """Store a version that lacks some members, and has other values in some."""
    content = {name: value for name, value in json.loads(encode_record(record)).items() if name not in without}
    body = json.dumps(content | members, separators=(",", ":"))
    row = {"tenant": tenant, "kind": record.kind, "key": record.key, "body": body, "version": version}
    await insert_rows(store.queries, "alert_changes", [{**row, "is_confirmed": 1}])


async def read_versions(store, tenant, record_type):
    rows = await select_rows(store.queries, _VERSIONS, {"tenant": tenant, "kind": record_type.kind})
    return [RecordDecoder([record_type]).decode(record_type.kind, row["body"]) for row in rows]
