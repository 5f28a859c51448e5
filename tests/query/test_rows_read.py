"""The cost of a request depends on its tenant and time range, not on other stored spans and log records."""

import pytest
from spanhouse_storage import LOGS
from spanhouse_storage.ingest import native

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import logs_request, logs_segment, record, store_logs
from tests.support.spans import CLIENT, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

OTHER_SPANS = 20_000
# Logs are sorted by five minutes, so the rows that a window reads depend on where it begins within them.
EARLIER = (NOW // (300 * SECOND) * 300 - 7200) * SECOND
TRACE_ID = bytes(range(16))
RANGE = {"from": NOW // SECOND - 300, "to": NOW // SECOND}
FILTERS = ["status = error", *(f"{{kind = server}} {sign} {{status = error}}" for sign in (">", ">>", "<", "<<", "~"))]
TRACEQL = ["{span:childCount > 0}", "{kind = client} >> {status = error}", "{} | count() > 1"]
REQUESTS = [
    *(("/api/v1/traces", {"q": q, "sort": sort}) for q in FILTERS for sort in ("recent", "duration")),
    (
        "/api/v1/analyze",
        {"group_by": "root.http.route", "measure": "sum(own_time)", "q": 'trace."a" exists or duration > 0s'},
    ),
    *((f"/api/v1/{path}", {"q": FILTERS[0]}) for path in ("service-map", "errors", "latency", "latency/heatmap")),
    *((f"/api/v1/{path}", {}) for path in ("attributes", "errors", "service-map", "services", "topology")),
    ("/api/v1/select/critical-path", {"q": FILTERS[0]}),
]


def store_other_logs(service, tenant, end):
    """Store records of the hour before a time. Each of four services has fewer in five minutes than a granule."""
    times = [end - number * 36_000_000 for number in range(5 * OTHER_SPANS)]
    records = {
        str(first): [record("a", at=at, attributes={"user": "b"}) for at in times[first::4]] for first in range(4)
    }
    # Unlike the exporter, this pool builds Bloom filters at once. Without the index of words, only they skip records.
    for table, block in native.convert(LOGS, logs_segment([logs_request(records)], tenant=tenant))[0]:
        if table != "log_words":
            service.client.portal.call(service.store.queries.insert, table, (), block)


@pytest.fixture(scope="module")
def tenant(service):
    """Store a call, and many spans of an earlier hour, an earlier day and another tenant, each in its own part."""
    tenant = fresh_tenant()
    service.store.command("SYSTEM STOP MERGES")
    client = span("call", trace_id=TRACE_ID, kind=CLIENT, start=NOW - 60 * SECOND)
    server = span("GET", parent=client, kind=SERVER, start=NOW - 60 * SECOND, error=True)
    server.events.add(name="exception")
    service.feed([request({"web": [client], "cart": [server]})], tenant=tenant)
    for owner, age in ((tenant, 7200), (tenant, 86_400), (fresh_tenant(), 60)):
        start = NOW - age * SECOND
        root = span("other", start=start)
        service.feed([request({"web": [span(parent=root, start=start) for _ in range(OTHER_SPANS)]})], tenant=owner)
    return tenant


def count_rows_read(service, path, parameters, tenant):
    sql = f"SELECT sum(value) AS rows FROM {service.store.layout.system_table('events')} WHERE event = 'SelectedRows'"
    (before,) = service.store.rows(sql)
    service.get(path, parameters, tenant=tenant)
    (after,) = service.store.rows(sql)
    return after["rows"] - before["rows"]


def test_spans_in_the_time_range_are_read(service, tenant):
    parameters = {**RANGE, "from": RANGE["from"] - 7200, "q": "duration >= 0ms", "sort": "duration"}
    assert count_rows_read(service, "/api/v1/traces", parameters, tenant) >= OTHER_SPANS


@pytest.mark.parametrize(("path", "parameters"), REQUESTS, ids=str)
def test_other_spans_are_not_read(service, tenant, path, parameters):
    assert count_rows_read(service, path, RANGE | parameters, tenant) < OTHER_SPANS


def test_trace_is_read_without_other_spans(service, tenant):
    assert count_rows_read(service, f"/api/v1/traces/{TRACE_ID.hex()}", {}, tenant) < OTHER_SPANS


@pytest.mark.parametrize("query", TRACEQL)
@pytest.mark.parametrize(("path", "suffix"), [("search", ""), ("metrics/query_range", " | rate()")])
def test_traceql_does_not_read_other_spans(service, tenant, path, suffix, query):
    parameters = {"q": query + suffix, "start": RANGE["from"], "end": RANGE["to"]}
    assert count_rows_read(service, f"/tempo/api/{path}", parameters, tenant) < OTHER_SPANS


@pytest.fixture(scope="module")
def logs_tenant(service):
    """Store a trace with a record, and many records of an earlier time and of another tenant, with their indexes."""
    tenant, root = fresh_tenant(), span(trace_id=TRACE_ID, start=NOW - 60 * SECOND)
    service.store.command("SYSTEM STOP MERGES")
    service.feed([request({"web": [root]})], tenant=tenant)
    order = record("order 4711", at=NOW - 60 * SECOND, span=root, attributes={"user": "alice"})
    store_logs(service.store, logs_request({"web": [order]}), tenant=tenant)
    for owner, end in ((tenant, EARLIER), (fresh_tenant(), NOW - 60 * SECOND)):
        store_other_logs(service, owner, end)
    return tenant


@pytest.mark.parametrize(
    ("path", "parameters"),
    [
        ("logs", RANGE | {"q": "text"}),
        ("logs", RANGE | {"traces": "duration > 0ms"}),
        ("logs", {"from": "now-1d", "q": "4711"}),
        ("logs", {"from": "now-1d", "q": '"an order 4711 of"'}),
        ("logs", {"from": "now-1d", "q": 'user = "alice"'}),
        ("logs/counts", {"from": "now-1d", "q": "severity >= info"}),
        ("logs/counts", RANGE | {"group_by": "user"}),
        ("logs/patterns", RANGE),
        ("logs/patterns", RANGE | {"compare": "duration > 0ms"}),
        ("attributes", RANGE | {"signal": "logs"}),
        (f"traces/{TRACE_ID.hex()}/logs", {}),
        (f"traces/{'e' * 32}/logs", {}),
    ],
)
def test_other_log_records_are_not_read(service, logs_tenant, path, parameters):
    assert count_rows_read(service, f"/api/v1/{path}", parameters, logs_tenant) < OTHER_SPANS / 4


def test_newest_log_records_are_read_without_older_ones(service, logs_tenant):
    def rows_read(**parameters):
        return count_rows_read(service, "/api/v1/logs", {"from": "now-1d", **parameters}, logs_tenant)

    one_minute = {"from": EARLIER - 1860 * SECOND, "to": EARLIER - 1800 * SECOND}
    assert rows_read(**one_minute, q="absent") < 2 * OTHER_SPANS
    assert rows_read(q="absent") >= 5 * OTHER_SPANS
    assert rows_read(to=EARLIER + 1, limit=10) < 2 * OTHER_SPANS
