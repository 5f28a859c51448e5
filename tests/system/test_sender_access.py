"""Tokens of senders on a running server. They are created by another process, as with separate collectors."""

import json
from contextlib import closing

import grpc
import pytest
from spanhouse_access.roles import Grants
from spanhouse_access.tokens import create_secret
from spanhouse_client import ApiError, Spanhouse
from spanhouse_collector.admission.api_keys import add_key

from benchmarks.access import store_outage
from tests.support.command import running_server
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.schema import copy_schema
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

CHECKS = "checks:\n  database:\n    tcp: {address}\n    interval: 5s\n"


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp("senders")


@pytest.fixture(scope="module")
def database(directory):
    copy_schema(directory / "clickhouse/engine", retention=True)
    with closing(store_outage.Database(directory / "clickhouse")) as database:
        yield database


@pytest.fixture(scope="module")
def key(directory):
    return add_key(directory / "keys", "old", "keys")


@pytest.fixture(scope="module")
def server(directory, database, key):
    (directory / "data").mkdir()
    (directory / "sampling.json").write_text('{"default_strategy": {"type": "probabilistic", "param": 0.5}}')
    (directory / "checks.yaml").write_text(CHECKS.format(address=database.url.removeprefix("http://")))
    files = {"keys": "keys", "sampling": "sampling.json", "checks": "checks.yaml"}
    flags = [f"--{option}-file={directory / name}" for option, name in files.items()]
    flags += [*database.flags, "--access=required", "--no-self-tracing", "--no-alerting"]
    with running_server("up", directory / "data", *flags) as server:
        yield server


def add_token(database, name, *roles):
    return database.administer(lambda owner, _: owner.add_token(name, Grants.parse(roles)))


def headers_of(secret, tenant=None):
    return ({"authorization": f"Bearer {secret}"} if secret else {}) | ({"x-scope-orgid": tenant} if tenant else {})


def answer(send):
    """Return the first response that is not a request to retry, which a busy machine can cause."""
    return eventually(lambda: (response := send())[0] != 503 and response)


def post(server, headers):
    body = request({"cart": [span("work")]}).SerializeToString()
    return answer(lambda: server.post("/v1/traces", body, {"content-type": "application/x-protobuf", **headers}))


def statuses(server, headers):
    """Return the responses of OTLP/HTTP, metrics, Zipkin, sampling, checks and OTLP/gRPC."""
    json_headers = {"content-type": "application/json", **headers}

    def export():
        with grpc.insecure_channel(server.addresses["otlp_grpc"]) as channel:
            call = channel.unary_unary("/opentelemetry.proto.collector.trace.v1.TraceService/Export")
            code = call.future(b"", metadata=tuple(headers.items())).code()
        return (503 if code is grpc.StatusCode.UNAVAILABLE else code.name,)

    requests = (
        lambda: post(server, headers),
        lambda: server.post("/v1/metrics", b"{}", json_headers),
        lambda: server.post("/api/v2/spans", b"[]", json_headers),
        lambda: server.get("/sampling?service=cart", "otlp_http", headers),
        lambda: server.get("/checks?agent=a&location=eu", "otlp_http", headers),
        export,
    )
    return [answer(send)[0] for send in requests]


def read(server, path):
    status, body = server.get(path, headers=headers_of((server.data_dir / "owner.token").read_text().strip()))
    assert status == 200, body
    return json.loads(body)


def refusals(database):
    with database.connect() as store:
        rows = store.rows("SELECT actor, address, tenant FROM audit_log WHERE action = 'send' AND outcome = 'refused'")
    return {tuple(row.values()) for row in rows}


def test_every_transport_accepts_a_new_token_until_it_is_revoked(server, database, key):
    token = add_token(database, "shop", "sender@shop")
    assert statuses(server, headers_of(token)) == [200, 200, 202, 200, 200, "OK"]
    assert statuses(server, headers_of(key)) == [200, 200, 202, 200, 200, "OK"]
    assert statuses(server, {}) == [401] * 5 + ["UNAUTHENTICATED"]
    assert statuses(server, headers_of(token, "bank")) == [403] * 5 + ["PERMISSION_DENIED"]
    assert post(server, headers_of(create_secret()))[0] == 401
    assert {"shop": 1, "keys": 1}.items() <= read(server, "/api/v1/status")["ingest"]["spans"]["accepted"].items()

    database.administer(lambda owner, _: owner.revoke_token("shop"))
    eventually(lambda: post(server, headers_of(token))[0] == 401)
    eventually(lambda: len(refusals(database)) >= 2)
    assert refusals(database) == {("", "127.0.0.1", ""), ("shop", "127.0.0.1", "bank")}


def test_keys_and_tokens_of_senders_cannot_read(server, database, key):
    token = add_token(database, "only-sending", "sender")
    assert [server.get("/api/v1/services", headers=headers_of(secret))[0] for secret in (key, token)] == [401, 403]


def test_python_client_reads_the_tenant_of_its_token(server, database):
    token = add_token(database, "script", "viewer@shop")
    me = Spanhouse(server.url, token=f"{token}\n", timeout=MAX_SECONDS).get("/api/v1/me")
    assert (me["name"], me["tenant"]) == ("script", "shop")
    with pytest.raises(ApiError, match="401"):
        Spanhouse(server.url, timeout=MAX_SECONDS).services()


def test_local_agent_needs_no_token(server):
    eventually(lambda: read(server, "/api/v1/status")["ingest"]["points"]["accepted"].get("default"))


def test_outage_of_the_store_loses_no_spans_and_signs_nobody_out(server, database):
    result = store_outage.run(database, server.addresses, seconds=4)  # longer than sessions are cached
    assert result.spans_stored == result.spans_sent
    assert set(result.user_statuses) == set(result.unknown_token_statuses) == {503}
    assert result.is_signed_in_afterwards
