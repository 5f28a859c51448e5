"""The statements and rows of common requests, in a store that is large enough to show a scan."""

from itertools import product

import pytest
from spanhouse_query.metrics.clickhouse import series_metadata
from spanhouse_query.service_map import selection_sample
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, SECOND_NS

from tests.query.metrics.ingest import feed
from tests.query.service import fresh_tenant
from tests.query.test_rows_read import count_rows_read
from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, number
from tests.support.spans import CLIENT, SERVER, key_values, request, span
from tests.support.statements import record_statements

pytestmark = pytest.mark.slow

END = NOW // MINUTE_NS * MINUTE_NS - 20 * MINUTE_NS
SPANS_PER_SECOND, SECONDS = 10_000, 300
SEGMENT = 20 * SPANS_PER_SECOND
# Each trace is one span. One in 30 belongs to `cart`, and one in 101 fails.
SPANS = f"""
SELECT {{tenant:String}} AS tenant, fromUnixTimestamp64Nano({END} - 1 - number * {SECOND_NS // SPANS_PER_SECOND}) AS ts,
    reinterpretAsFixedString(sipHash128(number)) AS trace_id, if(number % 30 = 0, 'cart', 'web') AS service,
    if(number % 101 = 0, 'error', 'unset') AS status
FROM numbers({{first:UInt32}}, {SEGMENT})
"""
FACTS = ("AS sidecar_days", "AS span_keys", "AS newest", "AS databases", "AS environments")


@pytest.fixture(scope="module")
def busy_tenant(service):
    tenant = fresh_tenant()
    inserts = (
        f"spans_v2 (tenant, ts, trace_id, service, status, span_id) SELECT *, '12345678' FROM ({SPANS})",
        "trace_index (tenant, day, trace_id, first, last, spans) "
        f"SELECT tenant, ts, trace_id, ts, ts, 1 FROM ({SPANS})",
        f"arrivals (tenant, minute, spans) SELECT tenant, toStartOfMinute(ts), count() FROM ({SPANS}) GROUP BY ALL",
    )
    for first, insert in product(range(0, SPANS_PER_SECOND * SECONDS, SEGMENT), inserts):
        parameters = {"tenant": tenant, "first": first}
        service.client.portal.call(service.store.queries.execute, f"INSERT INTO {insert}", parameters)
    yield tenant
    for table in ("spans_v2", "trace_index", "arrivals"):
        service.store.command(f"ALTER TABLE {table} DELETE WHERE tenant = '{tenant}' SETTINGS mutations_sync = 1")


@pytest.fixture(autouse=True)
def _require_embedded_engine(service):
    if not service.store.is_embedded:
        pytest.skip("a server has other writers, so it reads its facts for each request")


@pytest.mark.parametrize("q", ["", "service = cart", "service = cart and status = error"])
@pytest.mark.parametrize("idle", [0, 15 * MINUTE_NS], ids=["busy until the end", "idle at the end"])
@pytest.mark.parametrize("hours", [1, 24 * 7])
def test_search_reads_only_the_newest_spans(service, busy_tenant, q, idle, hours):
    parameters = {"q": q, "from": END - hours * HOUR_NS, "to": END + idle}

    answer = service.get("/api/v1/traces", parameters, tenant=busy_tenant)

    assert len(answer["traces"]) == 20
    assert answer["meta"]["rows_read"] < SPANS_PER_SECOND * SECONDS / 3


def send(service, tenant, name="cart", kind=SERVER, **options):
    item = span("GET /", kind=kind, start=NOW - SECOND_NS, attributes={"attempt": 1})
    item.events.add(name="retry", attributes=key_values({"attempt": 1}))
    service.feed([request({name: [item]}, **options)], tenant=tenant, received_at=NOW)
    return item


@pytest.mark.parametrize(
    ("path", "most"),
    [
        ("/api/v1/traces?q=attempt = 1", 3),
        ("/api/traces?service=cart", 5),
        ("/api/v1/latency?service=cart&to=now-5m", 1),
        ("/api/v1/services?compare=true", 3),
        ("/api/v1/traces/{}", 3),
    ],
)
def test_facts_are_not_read_again_after_an_insert_that_repeats_them(service, tenant, monkeypatch, path, most):
    statements = record_statements(service.store.queries, monkeypatch)
    for _ in range(2):
        trace_id = send(service, tenant).trace_id.hex()
        statements.clear()
        service.client.get(path.format(trace_id), headers={"X-Scope-OrgID": tenant}).raise_for_status()

    assert [part for part in FACTS if any(part in sql for sql in statements)] == []
    assert len(statements) <= most, statements


def test_new_facts_and_the_newest_arrival_show_at_once(service, tenant):
    def read():
        answer = service.get("/api/v1/services", {"compare": "true"}, tenant=tenant)
        return {row["service"]: row["requests"] for row in answer["services"]}, answer["environments"]

    send(service, tenant)
    assert read() == ({"cart": 1}, [])

    send(service, tenant, "script", CLIENT, environment="test")
    assert read() == ({"cart": 1, "script": 1}, ["test"])

    later = NOW // MINUTE_NS * MINUTE_NS + MINUTE_NS - 10**6
    service.feed([request({"cart": [span(start=NOW)]})], tenant=tenant, received_at=later)
    assert service.get("/api/v1/services", tenant=tenant)["meta"]["freshness"] == str(later)


def failing_trace():
    """Return five nested spans, of which the first and the last have the same exception."""
    spans = [span(start=NOW - 10 * SECOND_NS)]
    for level in range(1, 5):
        spans.append(span(parent=spans[-1], start=NOW - 10 * SECOND_NS + level))
    for item in (spans[0], spans[-1]):
        item.events.add(name="exception", attributes=key_values({"exception.type": "A", "exception.message": "a"}))
    return spans


def test_errors_read_the_spans_once_for_each_level_and_a_few_times_more(service, tenant):
    spans, others = failing_trace(), [span(start=NOW - 10 * SECOND_NS) for _ in range(5000)]
    exception = {"exception.type": "B", "exception.message": "b"}
    records = [record(at=NOW - SECOND_NS, span=item, attributes=exception) for item in (spans[0], spans[-1])]
    service.feed([request({"cart": spans + others})], tenant=tenant)
    store_logs(service.store, logs_request({"cart": records}), tenant=tenant)

    rows = count_rows_read(service, "/api/v1/errors", {}, tenant)

    assert [group["count"] for group in service.get("/api/v1/errors", tenant=tenant)["groups"]] == [1, 1]
    assert rows < 18 * len(others)


def test_map_of_selected_traces_runs_the_filter_once(service, tenant, monkeypatch):
    monkeypatch.setattr(selection_sample, "SMALL", 0)
    send(service, tenant)
    statements = record_statements(service.store.queries, monkeypatch)

    answer = service.get("/api/v1/service-map", {"q": "attempt = 1"}, tenant=tenant)

    assert "cart" in [node["name"] for node in answer["nodes"]]
    assert sum("SELECT DISTINCT trace_id FROM spans_v2" in sql for sql in statements) == 1


@pytest.mark.parametrize("path", ["labels", "label/__name__/values", "label/job/values", "label/room/values"])
def test_list_of_labels_reads_the_metadata_of_few_series(service, tenant, monkeypatch, path):
    attributes = [{"room": f"room-{index % 5}", "seat": index} for index in range(100)]
    feed(service, tenant, {"cart": [gauge("load", *(number(1, own, at=NOW - SECOND_NS) for own in attributes))]})
    monkeypatch.setattr(series_metadata, "_BATCH_SIZE", 5)
    statements = record_statements(service.store.queries, monkeypatch)

    assert service.get(f"/prometheus/api/v1/{path}", tenant=tenant)["data"]

    assert statements.count(series_metadata._SERIES) == 1
