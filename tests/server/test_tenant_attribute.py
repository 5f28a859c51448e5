"""The option `tenant_attribute`, from requests on each transport to the results of queries."""

import json
import secrets

import grpc
import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from spanhouse_collector.admission.api_keys import add_key

from benchmarks.workloads.remote_write import HEADERS, compress, encode_series
from tests.access.server.installation import running_installation
from tests.support.clock import NOW
from tests.support.logs import logs_request, record
from tests.support.loki_push import json_push
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.spans import SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

NAME = "deployment.environment.name"
AT = NOW - 60 * SECOND
RANGE = {"from_": AT - 600 * SECOND, "to": AT + 600 * SECOND}
EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
JSON = {"content-type": "application/json"}
WRITE = {name.lower(): value for name, value in HEADERS.items()}


class Gateway:
    """Sends with a credential: `key`, for the tenant shop, or the role of a token."""

    def __init__(self, server, credentials):
        self.server, self.credentials = server, credentials

    def post(self, path, body, headers=None, credential="all"):
        headers = {"content-type": "application/x-protobuf", **(headers or {})}
        return self.server.post(path, body, {**headers, "authorization": f"Bearer {self.credentials[credential]}"})

    def export(self, transport, body, credential="all", **headers):
        """Return the partial success, or the text of an error."""
        if transport == "http":
            status, response = self.post("/v1/traces", body, headers, credential)
            if status != 200:
                return response.decode(errors="replace")
        else:
            metadata = [("authorization", f"Bearer {self.credentials[credential]}"), *headers.items()]
            with grpc.insecure_channel(self.server.addresses["otlp_grpc"]) as channel:
                try:
                    response = channel.unary_unary(EXPORT)(body, MAX_SECONDS, metadata)
                except grpc.RpcError as error:
                    return error.details()
        return ExportTraceServiceResponse.FromString(response).partial_success

    def read(self, path):
        return self.server.get(path, headers={"authorization": f"Bearer {self.credentials['admin']}"})[1].decode()

    def count_spans(self, service, *tenants):
        answers = (self.server.get_json("/api/v1/services", tenant, **RANGE) for tenant in tenants)
        return [sum(row["requests"] for row in answer["services"] if row["service"] == service) for answer in answers]

    def read_logs(self, service, tenant):
        return [row["body"] for row in self.server.get_json("/api/v1/logs", tenant, service=service, **RANGE)["logs"]]

    def read_metric(self, name, tenant):
        answer = self.server.get_json("/prometheus/api/v1/query", tenant, query=name, time=AT // SECOND + 1)
        return [series["value"][1] for series in answer["data"]["result"]]


@pytest.fixture(scope="module")
def gateway(tmp_path_factory):
    directory = tmp_path_factory.mktemp("routing")
    key = add_key(directory / "keys", "gateway", "shop")
    flags = [f"--tenant-attribute={NAME}", f"--keys-file={directory / 'keys'}", "--max-items=2000"]
    flags += ["--sender-access=required", "--tenant-rates=limited=1spans/s"]
    (directory / "privacy.yaml").write_text("private:\n  - drop_spans: operation\n")
    flags += [f"--privacy-file={directory / 'privacy.yaml'}"]
    tokens = {"all": ["sender"], "two": ["sender@staging", "sender@production"]}
    with running_installation(directory / "data", *flags, more_tokens=tokens) as installation:
        yield Gateway(installation.server, {"key": key, **installation.tokens})


@pytest.fixture
def service():
    return f"s{secrets.token_hex(8)}"


def traces(service, *resources, spans=1):
    """Return a request with a resource for each value of the attribute, or for each dictionary of attributes."""
    merged = ExportTraceServiceRequest()
    for resource in resources:
        part = request({service: [span(kind=SERVER, start=AT) for _ in range(spans)]})
        attributes = resource if isinstance(resource, dict) else {NAME: resource}
        part.resource_spans[0].resource.attributes.extend(key_values(attributes))
        merged.MergeFrom(part)
    return merged.SerializeToString()


@pytest.mark.parametrize("transport", ["http", "grpc"])
def test_each_resource_reaches_its_tenant_once_and_refusals_are_reported(gateway, service, transport):
    older = {"deployment.environment": "staging"}
    body = traces(service, "staging", "production", older, {**older, NAME: "production"}, {}, "", 7)
    body += traces(service, "_spanhouse", "eu west", True, "private")
    with_header = traces(service, "staging", "eu west")
    by_key = traces(service, "shop", "staging", {})
    by_token = traces(service, "staging", "shop", {})

    for _ in range(2):
        result = gateway.export(transport, body)
        assert result.rejected_spans == 3
        assert f"{NAME} is no valid tenant" in result.error_message
        assert not gateway.export(transport, with_header, **{"x-scope-orgid": "named"}).error_message
        result = gateway.export(transport, by_key, "key")
        assert result.rejected_spans == 1
        assert "may not send to the tenant staging" in result.error_message
        result = gateway.export(transport, by_token, "two")
        assert result.rejected_spans == 2
        assert f"default, to which data without {NAME} belongs" in result.error_message

    expected = {"staging": 3, "production": 2, "default": 2, "7": 1, "named": 2, "shop": 2, "_spanhouse": 0}
    eventually(lambda: gateway.count_spans(service, *expected) == list(expected.values()))
    assert gateway.count_spans(service, "private") == [0]  # by its privacy rule


@pytest.mark.parametrize("transport", ["http", "grpc"])
def test_request_with_an_error_stores_nothing(gateway, service, transport):
    gateway.export(transport, traces("flood", "limited", spans=2000))

    for credential, body, message in [
        ("key", traces(service, "staging"), "may not send to the tenant staging"),
        ("viewer@shop", traces(service, "shop"), "this needs the role sender"),
        ("all", traces(service, "_spanhouse"), "is no valid tenant"),
        ("all", traces(service, "staging", "limited"), "tenant limited sends faster"),
        ("all", traces(service, "staging", "shop", spans=1001), "more than 2000 spans"),
        ("all", traces(service, "staging", "shop")[:-1], "not an OTLP request"),
        ("all", traces(service, *range(1001)), "more than 1000 values"),
    ]:
        assert message in gateway.export(transport, body, credential)

    assert not gateway.export(transport, traces(service, "staging", "shop", spans=900)).error_message
    eventually(lambda: gateway.count_spans(service, "staging", "shop", "_spanhouse") == [900, 900, 0])


def test_refusals_and_accepted_spans_are_counted_for_their_tenants(gateway, service):
    gateway.export("http", traces(service, "counted", "counted", "other"))
    gateway.export("http", traces(service, "staging", "counted"), "two")

    lines = gateway.read("/metrics").splitlines()
    assert [line.split()[1] for line in lines if "spans_accepted_total" in line and '"counted"' in line] == ["2.0"]
    eventually(lambda: f"the tenant in {NAME}" in gateway.read("/api/v1/audit"))


def test_logs_and_metrics_are_routed_on_each_transport(gateway, service):
    logs, metrics, series = b"", b"", []
    for index, tenant in enumerate(["staging", "production"]):
        resource = {NAME: tenant}
        logs += logs_request({service: [record(tenant, at=AT + index * SECOND)]}, resource=resource).SerializeToString()
        points = [gauge(f"{service}_otlp", number(index, at=AT), unit="")]
        metrics += metrics_request({service: points}, resource=resource).SerializeToString()
        labels = {"__name__": f"{service}_written", "deployment_environment_name": tenant}
        series.append(encode_series(labels, [(AT // 10**6, index)]))
    series.append(encode_series({"__name__": f"{service}_written"}, [(AT // 10**6, 2)]))
    push = json_push({"service_name": service, "deployment_environment": "staging"}, [str(AT), "loki"])
    line = json.dumps({"time": AT // SECOND, "message": "line"}).encode()

    assert [gateway.post("/v1/logs", logs), gateway.post("/v1/logs", logs)] == [(200, b"")] * 2
    assert gateway.post("/v1/metrics", metrics) == (200, b"")
    assert gateway.post("/v1/prometheus/write", compress(*series), WRITE)[0] == 204
    assert gateway.post("/loki/api/v1/push", push, JSON)[0] == 204
    assert gateway.post(f"/v1/logs?service={service}&{NAME}=production", line, {"content-type": "text/plain"})[0] == 200

    eventually(lambda: all(len(gateway.read_logs(service, name)) >= 2 for name in ("staging", "production")))
    assert len(gateway.read_logs(service, "production")) == 2
    assert sorted(gateway.read_logs(service, "staging")) == ["loki", "staging"]
    tenants = ["staging", "production", "default"]
    eventually(lambda: [gateway.read_metric(f"{service}_written", name) for name in tenants] == [["0"], ["1"], ["2"]])
    assert [gateway.read_metric(f"{service}_otlp", name) for name in tenants] == [["0"], ["1"], []]


def test_protocols_without_partial_success_get_an_error(gateway, service):
    common = {"kind": "SERVER", "timestamp": AT // 1000, "duration": 5, "localEndpoint": {"serviceName": service}}
    spans = [
        {**common, "traceId": secrets.token_hex(16), "id": secrets.token_hex(8), "tags": {NAME: tenant}}
        for tenant in ("shop", "staging")
    ]
    series = [encode_series({"__name__": service, NAME: name}, [(AT // 10**6, 1)]) for name in ("shop", "staging")]

    for status, text in (
        gateway.post("/api/v2/spans", json.dumps(spans).encode(), JSON, "key"),
        gateway.post("/v1/prometheus/write", compress(*series), WRITE, "key"),
    ):
        assert status == 400
        assert b"accepted 1 " in text
        assert b"may not send to the tenant staging" in text
    eventually(lambda: gateway.count_spans(service, "shop", "staging") == [1, 0])
