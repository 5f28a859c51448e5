"""Traffic of a small shop, and copies of it on earlier days."""

import re
from random import Random

from tests.query.metrics.ingest import feed
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, number
from tests.support.spans import CLIENT, PRODUCER, SECOND, SERVER, key_values, request, span

SERVICES = ["cart", "web"]
DATABASE, QUEUE = "postgresql:shop", "orders"

_OPERATIONS = 20
_SENDERS_PER_SERVICE = 20
_SENDER_IDS = {"resources": "id", "log_resources": "id", "metric_series": "series"}
# Views fill the first three. With the last one, the metrics of each day would be rolled up again, which is slow.
_NOT_COPIED = {"red_1h", "red_1d", "database_names", "metric_arrivals"}
_TABLES = "SELECT * FROM system.tables WHERE database = currentDatabase() AND engine LIKE '%MergeTree'"
_COLUMNS = "SELECT name, type FROM system.columns WHERE database = currentDatabase() AND table = {table:String}"


def use_small_granules(store):
    """Let few rows behave like many: indexes can then skip them, and no merge changes what a statement reads."""
    for table in store.rows(_TABLES):
        if not table["total_rows"]:
            creation = re.sub(r"index_granularity = \d+", "index_granularity = 16", table["create_table_query"])
            store.command(f"DROP TABLE {table['name']}")
            store.command(creation)
        store.command(f"SYSTEM STOP MERGES {table['name']}")


def send_traffic(service, at):
    """Store spans, log records and metrics of one moment, and return the id of a trace."""
    random = Random(at)
    spans = {name: [] for name in SERVICES}
    database = {"db.system.name": "postgresql", "db.namespace": "shop", "db.query.text": "SELECT 1"}
    queue = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    for operation in range(_OPERATIONS):
        root = span(f"GET /{operation}", trace_id=random.randbytes(16), kind=SERVER, start=at)
        call = span(parent=root, kind=CLIENT, start=at)
        handler = span(f"get {operation}", parent=call, kind=SERVER, start=at)
        query = span(parent=handler, kind=CLIENT, start=at, attributes=database)
        message = span(parent=handler, kind=PRODUCER, start=at, attributes=queue)
        handler.events.add(name="exception", time_unix_nano=at, attributes=key_values({"exception.type": "KeyError"}))
        spans["web"] += [root, call]
        spans["cart"] += [handler, query, message]
    arrival = at + SECOND
    service.feed([request(spans, version="1")], tenant="default", received_at=arrival)
    records = {name: [record(at=at, span=item) for item in items] for name, items in spans.items()}
    store_logs(service.store, logs_request(records, version="1"), received_at=arrival)
    points = [number(1, {"pool": pool}, at=at) for pool in range(_OPERATIONS)]
    feed(service, "default", {"web": [gauge("connections", *points)]}, received_at=arrival)
    return root.trace_id.hex()


def copy_to_earlier_days(store, days):
    """Repeat all telemetry with its rollups, so that there are so many days. Each has its own traces and senders."""
    tables = {row["name"] for row in store.rows(_TABLES) if row["total_rows"]}
    for table in sorted(tables - _NOT_COPIED):
        types = {row["name"]: row["type"] for row in store.rows(_COLUMNS, {"table": table})}
        changes = [f"{name} - toIntervalDay(age) AS {name}" for name, type_ in types.items() if _is_time(type_)]
        if not changes or "tenant" not in types:
            continue
        if "trace_id" in types:
            changes.append("sipHash128(trace_id, age) AS trace_id")
        copies = 1
        if column := _SENDER_IDS.get(table):
            changes.append(f"sipHash64({column}, age, copy) AS {column}")
            copies = _SENDERS_PER_SERVICE
        store.command(
            f"INSERT INTO {table} SELECT * REPLACE ({', '.join(changes)}) FROM {table}"
            f" ARRAY JOIN range(1, {days}) AS age ARRAY JOIN range({copies}) AS copy"
        )


def add_ended_pods(store, pods):
    """Repeat the senders and their series as pods that ended 70 days ago, in the same parts as the living ones."""
    times = "first_seen - toIntervalDay(70) AS first_seen, last_seen - toIntervalDay(70) AS last_seen"
    for table, ids in (("resources", ["id"]), ("metric_series", ["series", "resource_id"])):
        new_ids = ", ".join(f"sipHash64({name}, pod) AS {name}" for name in ids)
        store.command(
            f"INSERT INTO {table} SELECT * REPLACE ({times}, {new_ids}) FROM {table} ARRAY JOIN range({pods}) AS pod"
        )
        store.command(f"SYSTEM START MERGES {table}")
        store.command(f"OPTIMIZE TABLE {table} FINAL")
        store.command(f"SYSTEM STOP MERGES {table}")


def _is_time(column_type):
    return "Date" in column_type and "Tuple" not in column_type and "Array" not in column_type
