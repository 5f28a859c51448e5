"""The statements and rows of common requests, in a store that is large enough to show a scan."""

from itertools import product

import pytest
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, SECOND_NS

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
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
