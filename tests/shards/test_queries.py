"""Queries while the data of the shards differs. `make test-shards` runs the other tests of queries on shards."""

from itertools import count

import pytest
from spanhouse_storage import METRICS, TRACES

from tests.query.service import running_service
from tests.support.clock import NOW
from tests.support.engine_settings import SERVER_ZONE
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.shard_servers import DATABASE, SHARD_DATABASE
from tests.support.spans import CLIENT, SECOND, SERVER, request, segment, span
from tests.support.stores import LIMITS

pytestmark = pytest.mark.slow

RANGE = {"from": NOW - 300 * SECOND, "to": NOW + 300 * SECOND}
RELATED = {**RANGE, "q": "{kind = client} >> {kind = server}"}
_tokens = count()


@pytest.fixture
def service(shards, tmp_path):
    with shards.open(limits=LIMITS) as store, running_service(store, tmp_path) as service:
        yield service


def convert(service, data, signal=TRACES, shards=2):
    path = service.folder / "segment"
    path.write_bytes(data)
    return service.store.convert(path, signal, shards)


def insert(service, blocks, shard, signal=TRACES):
    token = f"{NOW}-{next(_tokens)}"
    for table, block in blocks:
        service.store.insert_block(table, block, token, signal, service.store.shards.current()[shard])


def calls(traces):
    """Return a segment with some traces of one call each."""
    clients = [span(trace_id=bytes([n + 1]) * 16, kind=CLIENT, start=NOW) for n in range(traces)]
    servers = [span(parent=client, kind=SERVER, start=NOW, error=True) for client in clients]
    for server in servers:
        server.events.add(name="exception")
        server.status.message = "x" * server.trace_id[0]
    return segment([request({"web": clients, "cart": servers}).SerializeToString()])


def test_shards_in_another_time_zone_compute_in_utc(store):
    sql = "SELECT serverTimezone() AS zone, toString(toDateTime(dummy)) AS epoch FROM system.one"

    assert store.rows(store.layout.on_each_server(sql)) == [{"zone": SERVER_ZONE, "epoch": "1970-01-01 00:00:00"}] * 2


def test_cached_results_get_the_rows_of_a_shard_that_stores_a_segment_later(service):
    def totals():
        service_map = service.get("/api/v1/service-map", RANGE)
        (edge,) = (edge for edge in service_map["edges"] if edge["client"] == "web")
        return edge["calls"], len(service.get("/api/v1/errors/first")["groups"])

    first, second = convert(service, calls(20))
    insert(service, first, 0)
    early = totals()
    assert 0 < early[0] == early[1] < 20
    assert totals() == early

    insert(service, second, 1)
    assert totals() == (20, 20)


def test_series_are_not_cached_while_a_replica_lacks_their_labels(service, shards, monkeypatch):
    data = metrics_segment([metrics_request({"web": [gauge("level", *(number(1, {"n": n}) for n in range(20)))]})])
    for shard, blocks in enumerate(convert(service, data, METRICS)):
        insert(service, blocks, shard, METRICS)
    rows = service.store.queries.rows

    async def lag(sql, *arguments, **options):
        if "series IN {ids:" in sql:
            sql = sql.replace("FROM metric_series", f"FROM {SHARD_DATABASE}.metric_series")
        return await rows(sql, *arguments, **options)

    def count_series():
        return len(service.get("/prometheus/api/v1/query", {"query": "level"})["data"]["result"])

    with monkeypatch.context() as patch:
        patch.setattr(service.store.queries, "rows", lag)
        assert 0 < count_series() < 20
    assert count_series() == 20


def test_spans_of_a_search_by_relations_stay_on_their_shard(service, shards):
    def sent_bytes():
        return int(shards.query(1, "SELECT sum(value) FROM system.events WHERE event = 'NetworkSendBytes'")[0][0])

    clients = [span(kind=CLIENT, start=NOW) for _ in range(10_000)]
    service.feed([request({"web": [*clients, span(parent=clients[0], kind=SERVER, start=NOW)]})], tenant="default")
    before = sent_bytes()

    assert service.get("/api/v1/traces", RELATED)["total"] == 1
    assert sent_bytes() - before < 16 * len(clients) // 4


def test_relations_are_found_in_a_trace_on_two_shards(service, shards):
    client = span(kind=CLIENT, start=NOW)
    server = request({"cart": [span(parent=client, kind=SERVER, start=NOW)]})
    insert(service, convert(service, segment([request({"web": [client]}).SerializeToString()]), shards=1)[0], 1)
    insert(service, convert(service, segment([server.SerializeToString()]), shards=1)[0], 0)
    shards.query(0, f"INSERT INTO {DATABASE}.shards SELECT now(), ['01', '02']")
    try:
        assert [trace["spans"] for trace in service.get("/api/v1/traces", RELATED)["traces"]] == [2]
    finally:
        shards.query(0, f"ALTER TABLE {DATABASE}.shards DELETE WHERE since > 0 SETTINGS mutations_sync = 1")
