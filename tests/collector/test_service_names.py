"""Services with equal names in several namespaces."""

import logging
import secrets
import time

import pytest
from anyio import sleep, to_thread
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_collector.admission import service_claims
from spanhouse_collector.admission.service_claims import CLAIM_SECONDS, ClaimExchange, ServiceClaims
from spanhouse_collector.admission.service_names import ORIGINAL_NAME, ServiceNames

from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import key_values, request, segment, span


@pytest.fixture
def tenant():
    return secrets.token_hex(8)


def export(*namespaces, name="billing"):
    """Return a request with a span of a service in each namespace. None: a resource without one."""
    merged = ExportTraceServiceRequest()
    for namespace in namespaces:
        part = request({name: [span()]})
        part.resource_spans[0].schema_url = "https://schemas.example/1"
        if namespace is not None:
            part.resource_spans[0].resource.attributes.extend(key_values({"service.namespace": namespace}))
        merged.MergeFrom(part)
    return merged.SerializeToString()


def names_in(body):
    parts = ExportTraceServiceRequest.FromString(body).resource_spans
    return [part.resource.attributes[0].value.string_value for part in parts]


def stored_services(store, tenant, table="all_spans"):
    sql = f"SELECT service FROM {table} WHERE tenant = {{tenant:String}} ORDER BY service"
    return [row["service"] for row in store.rows(sql, {"tenant": tenant})]


def test_only_the_name_of_a_colliding_resource_changes(caplog):
    names, body = ServiceNames(ServiceClaims()), export(None, "retail", "wholesale", "", "wholesale")
    expected = ExportTraceServiceRequest.FromString(body)
    for part in expected.resource_spans[2::2]:
        part.resource.attributes[0].value.string_value = "wholesale/billing"
        part.resource.attributes.extend(key_values({ORIGINAL_NAME: "billing"}))

    with caplog.at_level(logging.INFO):
        bodies = [names.qualify("a", body) for _ in range(2)]

    assert ExportTraceServiceRequest.FromString(bodies[0]) == expected
    assert bodies[0] == bodies[1]
    assert ["wholesale/billing" in message for message in caplog.messages] == [True]


def test_request_without_a_collision_in_its_tenant_is_unchanged():
    names = ServiceNames(ServiceClaims())
    names.qualify("a", export("retail"))

    for tenant, body in (
        ("a", export("retail", None)),
        ("a", export("wholesale", name="x")),
        ("b", export("wholesale")),
    ):
        assert names.qualify(tenant, body) is body


def test_downloaded_trace_is_not_renamed_again():
    names = ServiceNames(None)

    assert names_in(names.qualify("a", names.qualify("a", export("retail", None)))) == ["retail/billing", "billing"]


def test_only_a_silent_namespace_loses_its_name():
    now = [time.time()]
    claims = ServiceClaims(lambda: now[0])
    for _ in range(3):
        assert [claims.claim("a", "billing", namespace) for namespace in ("retail", "wholesale")] == ["retail"] * 2
        now[0] += CLAIM_SECONDS * 0.6
    now[0] += CLAIM_SECONDS * 0.6

    assert [claims.claim("a", "billing", namespace) for namespace in ("wholesale", "retail")] == ["wholesale"] * 2


def test_names_beyond_the_limit_are_not_remembered(monkeypatch, caplog):
    monkeypatch.setattr(service_claims, "MAX_CLAIMS", 2)
    claims = ServiceClaims()
    for name in "abcd":
        claims.claim("a", name, "retail")

    assert [claims.claim("a", name, "wholesale") for name in "abcd"] == ["retail", "retail", "wholesale", "wholesale"]
    assert ["not checked for collisions" in message for message in caplog.messages] == [True]


# This test comes first of those with the store, which must have no claims yet.
@pytest.mark.slow
@pytest.mark.anyio
async def test_service_from_before_the_upgrade_keeps_its_name(start, store, tenant, tmp_path):
    (tmp_path / "old").write_bytes(segment([export("retail")], tenant=tenant))
    store.insert_segment(tmp_path / "old", tenant)

    async with start() as running:
        await running.post(export("wholesale", "retail"), x_scope_orgid=tenant)

    assert stored_services(store, tenant) == ["billing", "billing", "wholesale/billing"]


@pytest.mark.slow
@pytest.mark.anyio
async def test_names_survive_a_restart_and_metrics_keep_theirs(start, store, tenant):
    metrics = metrics_request({"billing": [gauge("invoices", number(1))]}, resource={"service.namespace": "wholesale"})
    async with start() as running:
        await running.post(metrics.SerializeToString(), path="/v1/metrics", x_scope_orgid=tenant)
        await running.post(export("retail"), x_scope_orgid=tenant)
    body = export("wholesale")
    async with start() as running:
        await running.export(body, metadata=(("x-scope-orgid", tenant),))
        await running.post(body, x_scope_orgid=tenant)
        await running.post(export("retail"), x_scope_orgid=tenant)

    assert stored_services(store, tenant) == ["billing", "billing", "wholesale/billing"]
    assert stored_services(store, tenant, "metric_series") == ["billing"]


@pytest.mark.slow
@pytest.mark.anyio
@pytest.mark.parametrize(
    ("mode", "services"), [("always", ["retail/billing", "wholesale/billing"]), ("never", ["billing", "billing"])]
)
async def test_option_selects_when_names_get_their_namespace(start, store, tenant, mode, services):
    async with start(qualify_service_names=mode) as running:
        await running.post(export("retail", "wholesale"), x_scope_orgid=tenant)

    assert stored_services(store, tenant) == services


@pytest.mark.anyio
async def test_collectors_agree_on_the_earlier_claim(store, tenant, monkeypatch):
    monkeypatch.setattr(store._backend, "is_embedded", False)
    monkeypatch.setattr(service_claims, "_LOAD_SECONDS", 0)
    early, late = ServiceClaims(lambda: time.time() - 1), ServiceClaims()
    early.claim(tenant, "billing", "wholesale")
    late.claim(tenant, "billing", "retail")

    for exchange in [ClaimExchange(store, late), ClaimExchange(store, early)] * 2:
        await exchange.step()

    assert [claims.claim(tenant, "billing", "retail") for claims in (early, late)] == ["wholesale"] * 2


@pytest.mark.slow
@pytest.mark.anyio
@pytest.mark.not_on_cluster(reason="a replicated table cannot be detached like this")
async def test_names_are_decided_without_the_table_and_saved_when_it_returns(start, store, tenant):
    store.command("DETACH TABLE service_claims")
    async with start() as running:
        try:
            response = await running.post(export("retail", "wholesale"), x_scope_orgid=tenant)
        finally:
            store.command("ATTACH TABLE service_claims")
        sql = "SELECT namespace FROM service_claims WHERE tenant = {tenant:String}"
        while not (claims := await to_thread.run_sync(store.rows, sql, {"tenant": tenant})):
            await sleep(0.1)

    assert response.status_code == 200
    assert stored_services(store, tenant) == ["billing", "wholesale/billing"]
    assert claims == [{"namespace": "retail"}]
