from collections import Counter

import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.commits.journal import Journal
from spanhouse_alerting.incidents.incident import Cause, Incident
from spanhouse_alerting.records.notification import Notification
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_query.explain.answer import Evidence
from spanhouse_server.maintenance.deletion.filters import parse_filters
from spanhouse_storage import METRICS, QueryPool, StoreUnavailable
from spanhouse_storage.deletion import mutations

from tests.server.deletion.personal_data import MARKER, TABLES, read_rows, rows_with
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import SERVER, frame, request, span

pytestmark = pytest.mark.slow


def rows_of(tenant, **options):
    return rows_with(read_rows(tenant.store, {*TABLES} - {"audit_log"}, **options), tenant.name)


def roll_up(store):
    async def step():
        await EdgeRollup(store, RollupConfig(), anyio.CapacityLimiter(1), CollectorMetrics(CollectorRegistry())).step()

    store.command("TRUNCATE TABLE edge_progress")
    anyio.run(step)


def span_names(tenant, root):
    trace = tenant.send(f"/traces/{root.trace_id.hex()}")
    return sorted(
        s["name"] for resource in trace["resourceSpans"] for scope in resource["scopeSpans"] for s in scope["spans"]
    )


def assert_counts_agree(tenant):
    def total(measure, table):
        return tenant.store.rows(f"SELECT {measure} AS n FROM {table} WHERE tenant = '{tenant.name}'")[0]["n"]

    assert total("(sum(spans), sum(errors))", "trace_index") == total(
        "(count(), countIf(status = 'error'))", "all_spans"
    )
    assert total("(sum(spans), sum(call_spans))", "arrivals") == total("(count(), countIf(sides != 0))", "spans_v2")


@pytest.mark.enumerates
def test_each_table_says_what_a_deletion_does(shared_store):
    sql = "SELECT name FROM system.tables WHERE startsWith(database, currentDatabase()) AND engine LIKE '%MergeTree'"
    assert Counter(TABLES) == Counter(row["name"] for row in shared_store.rows(f"{sql} AND name != 'shards'"))


@pytest.mark.enumerates
def test_marker_leaves_all_tables_and_answers_and_the_rest_stays(tenant, other):
    traffic = tenant.fill()
    roll_up(tenant.store)
    paths = ("/traces", "/logs", "/service-map", "/services/web/operations", "/attributes/user.email/values", "/errors")
    assert [path for path in paths if MARKER not in str(tenant.send(path))] == []
    assert len(span_names(tenant, traffic.mixed)) == 4
    before, others = rows_of(tenant), rows_of(other, with_hidden=False)
    assert rows_with(before, MARKER).keys() >= {
        *("logs", "important_spans", "important_logs", "resources", "log_resources", "attribute_keys", "rejects"),
        *("trace_index", "red_1d", "service_edges_1m", "metric_numbers"),
    }

    answer = tenant.send("/deletions", {"where": MARKER})

    assert (answer["spans"], answer["log_records"], answer["operations"]) == (
        traffic.marked_spans,
        traffic.marked_logs,
        1,
    )
    after = rows_of(tenant)
    assert rows_with(after, MARKER) == rows_with(after, "zelda") == {}  # the index of words has parts of the marker
    assert "log_words" in rows_with(before, "zelda")
    assert [path for path in paths if MARKER in str(tenant.send(path))] == []
    assert span_names(tenant, traffic.mixed) == ["answer", "call"]
    assert_counts_agree(tenant)
    assert rows_of(other, with_hidden=False) == others
    for table in ("red_1m", "red_1d", "resources", "log_resources", "log_counts_1m", "metric_series"):
        assert after[table] == [row for row in before[table] if MARKER not in row]
    for table, count in (("spans_v2", 3), ("logs", 2), ("important_spans", 3)):
        assert len(after[table]) == len({*after[table]} & {*before[table]}) == count
    assert {"attempt" in row for row in after["attribute_keys"]} == {True}
    exemplars = f"SELECT length(exemplars) AS n FROM metric_numbers WHERE tenant = '{tenant.name}' ORDER BY value"
    assert tenant.store.rows(exemplars) == [{"n": 0}, {"n": 1}]
    assert MARKER not in str(tenant.store.rows("SELECT command FROM system.mutations"))


@pytest.mark.slow
def test_topology_loses_deleted_spans_and_its_rollups(tenant, monkeypatch):
    monkeypatch.setattr("spanhouse_collector.edges.resources.MIN_CALLS", 1)
    tenant.fill()
    roll_up(tenant.store)
    assert "minute" in tenant.send("/topology")["meta"]["tiers"]

    tenant.send("/deletions", {"where": MARKER})

    assert rows_of(tenant).keys().isdisjoint(("resource_edges_1m", "resource_requests_1m"))
    assert MARKER not in str(tenant.send("/topology"))


def test_text_goes_from_the_environments_and_request_names_of_rollups(tenant):
    routed = span("GET", kind=SERVER, attributes={"http.request.method": "GET", "http.route": f"/{MARKER}"})
    requests = request({"web": [routed]}), request({"cart": [span()]}, environment=MARKER)
    segment = tenant.directory / "segment"
    segment.write_bytes(b"".join(frame(item.SerializeToString(), tenant=tenant.name) for item in requests))
    tenant.store.insert_segment(segment, tenant.name)
    assert "red_1m" in rows_of(tenant)

    tenant.send("/deletions", {"where": MARKER})

    assert rows_of(tenant).keys().isdisjoint(("red_1m", "red_1h", "red_1d"))


def test_trace_goes_with_its_logs_and_rollups_stay(tenant):
    traffic = tenant.fill()
    before = rows_of(tenant)
    span_names(tenant, traffic.mixed)

    answer = tenant.send("/deletions", {"traces": [traffic.mixed.trace_id.hex().upper()]})

    assert (answer["spans"], answer["log_records"], answer["important_copies"]) == (4, 1, 5)
    tenant.send(f"/traces/{traffic.mixed.trace_id.hex()}", status=404)
    assert span_names(tenant, traffic.clean) == ["GET /"]
    assert rows_of(tenant)["red_1m"] == before["red_1m"]
    assert_counts_agree(tenant)


def test_service_and_then_tenant_go_with_metrics_and_rollups(tenant, other, monkeypatch):
    monkeypatch.setattr(mutations, "BATCH_SIZE", 4)
    traffic = tenant.fill()
    roll_up(tenant.store)
    others = rows_of(other, with_hidden=False)
    assert "cart" in str(tenant.send("/service-map"))

    assert tenant.send("/deletions", {"service": "cart"})["metric_series"] == 1

    after = rows_of(tenant)
    assert (rows_with(after, "'cart'"), len(after["metric_numbers"])) == ({}, 1)
    assert "cart" not in str(tenant.send("/service-map"))
    assert span_names(tenant, traffic.mixed) == [traffic.mixed.name, "call"]
    assert_counts_agree(tenant)

    tenant.send("/deletions", {"tenant": tenant.name})

    assert (rows_of(tenant), rows_of(other, with_hidden=False)) == ({}, others)


def test_preview_lists_a_service_that_has_only_metrics(tenant):
    metrics = metrics_request({service: [gauge("items", number(1))] for service in ("meter", "scale")})
    (path := tenant.directory / "segment").write_bytes(metrics_segment([metrics], tenant=tenant.name))
    tenant.store.insert_segment(path, tenant.name, METRICS)

    def preview(**selection):
        answer = tenant.send("/deletions/preview", selection)
        return answer["services"], answer["metric_series"]

    assert preview(service="meter") == (["meter"], 1)
    assert preview(tenant=tenant.name) == (["meter", "scale"], 2)
    assert preview(where="scale") == (["scale"], 1)


def test_metrics_of_another_namespace_stay_with_their_service(tenant):
    claim = "INSERT INTO service_claims VALUES ({tenant:String}, 'api', 'prod', 1, now())"
    tenant.store.command(claim, {"tenant": tenant.name})
    metrics = {"api": [gauge("items", number(1))]}
    requests = [metrics_request(metrics, resource={"service.namespace": name}) for name in ("prod", "staging")]
    (path := tenant.directory / "segment").write_bytes(metrics_segment(requests, tenant=tenant.name))
    tenant.store.insert_segment(path, tenant.name, METRICS)
    assert tenant.send("/deletions/preview", {"tenant": tenant.name})["services"] == ["api", "staging/api"]

    assert tenant.send("/deletions", {"service": "staging/api"})["metric_series"] == 1

    assert tenant.send("/deletions/preview", {"tenant": tenant.name})["services"] == ["api"]


def test_repetition_completes_a_deletion_that_fails_after_each_kind_of_statement(tenant, monkeypatch):
    traffic, execute, kinds = tenant.fill(), QueryPool.execute, []
    failures = ("spans", "trace_index", "logs", "resources")

    async def execute_and_fail(pool, sql, *values, **options):
        await execute(pool, sql, *values, **options)
        verb, _, table = sql.split()[:3]
        if table.rpartition(".")[2].startswith(failures) and verb != "ALTER" and (verb, table) not in kinds:
            kinds.append((verb, table))
            raise StoreUnavailable("interrupted")

    monkeypatch.setattr(QueryPool, "execute", execute_and_fail)
    for _ in range(len(failures) + 1):  # the index also gets new rows
        tenant.send("/deletions", {"where": MARKER}, 503)
    tenant.send("/deletions", {"where": MARKER})

    assert rows_with(rows_of(tenant), MARKER) == {}
    assert span_names(tenant, traffic.mixed) == ["answer", "call"]
    assert_counts_agree(tenant)


def test_incidents_lose_the_text_that_quotes_deleted_data(tenant):
    def incident(name, text, *traces):
        evidence = Evidence(type="logs", text=text, z=9, new=["a]", text], logs_q=f'body = "{text}"')
        cause = Cause(node="cart", verdict="likely", text=text, traces=traces, evidence=(evidence,))
        return Incident(id=name, title="cart fails", severity="error", started_at=1, noticed_at=1, cause=cause)

    traffic, journal = tenant.fill(), Journal(tenant.store, [Incident, Notification], is_only_process=True)
    notification = Notification(
        id="n", receiver="r", group_key="g", reason="changed", created_at=1, alerts=(), cause=MARKER
    )
    clean = incident("clean", "timeout", traffic.clean.trace_id.hex())
    records = [
        clean,
        incident("quoting", MARKER),
        incident("citing", "Zelda", traffic.mixed.trace_id.hex()),
        notification,
    ]
    assert anyio.run(journal.try_to_lead)
    anyio.run(journal.commit, {tenant.name: records})

    tenant.send("/deletions", {"where": f'user.email = "{MARKER}"'})

    assert "zelda" not in str(rows_of(tenant)["alert_changes"]).lower()
    anyio.run(journal.refresh)
    incidents = journal.states[tenant.name][Incident]
    assert (incidents["clean"], incidents["citing"].title) == (clean, "cart fails")
    assert incidents["quoting"].cause.text == incidents["citing"].cause.text == "[deleted]"
    assert journal.states[tenant.name][Notification]["n"].cause == "[deleted]"
    anyio.run(journal.commit, {tenant.name: [clean]})


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ({}, "exactly one"),
        ({"where": None}, "exactly one"),
        ({"where": None, "tenant": "shop"}, "exactly one"),
        ({"where": " "}, "invalid filter"),
        ({"where": "not healthz"}, "in double quotes"),
        ({"where": "alice*"}, "in double quotes"),
        ({"where": '""'}, "empty text"),
        ({"where": "duration >= 0ms"}, "matches everything"),
        ({"where": "not nothing exists"}, "matches everything"),
        ({"where": 'service = "web" and not root.tenant.id = "acme"'}, "other spans of a trace"),
        ({"where": 'service = "web" and kind != request'}, "kind = request"),
        ({"where": 'service = "web" and kind in (client, request)'}, "kind = request"),
        ({"where": 'a =~ "("'}, "regular expression"),
        ({"traces": []}, "at least 1"),
        ({"traces": ["0" * 32]}, "complete id"),
        ({"traces": ["4bf92f35"]}, "complete id"),
        ({"service": ""}, "at least 1"),
        ({"tenant": "shop"}, "name the same one"),
    ],
)
def test_unclear_selection_is_refused(other, body, message):
    assert message in other.send("/deletions", body, 400)["detail"]


def test_quoted_kind_request_is_only_an_attribute_of_log_records():
    assert list(parse_filters('kind = "request"')) == ["logs"]
