"""Protections of a server that has no options, in the setups that people really use."""

import stat

import pytest
from spanhouse_server.configuration.loading import load

from tests.alerting.delivery.recipients import http_recipient
from tests.support.command import FAST_SPAN_EXPORT, invoke_command, running_server
from tests.support.polling import eventually
from tests.support.schema import copy_schema
from tests.support.spans import SERVER, request, span
from tests.system.api import is_log_empty


@pytest.fixture(scope="module")
def other_vendor():
    with http_recipient() as recipient:
        yield recipient


@pytest.fixture(scope="module")
def server(tmp_path_factory, other_vendor):
    """Run in a shell that exports to another vendor, on an existing directory that everybody can read."""
    data = tmp_path_factory.mktemp("defaults") / "data"
    copy_schema(data / "engine", retention=True)
    (data / "log").mkdir()
    (data / "notes.txt").touch()
    for path in (data, *data.iterdir()):
        path.chmod(0o755)
    shell = {"OTEL_EXPORTER_OTLP_ENDPOINT": other_vendor.url, **FAST_SPAN_EXPORT}
    with running_server("up", data, **shell) as server:
        yield server


def send(server, service, authorization, **headers):
    body = request({service: [span(kind=SERVER)]}).SerializeToString()
    headers |= {"Content-Type": "application/x-protobuf", "Authorization": authorization}
    return server.post("/v1/traces", body, headers)[0]


def list_services(server, tenant):
    return {service["service"] for service in server.get_json("/api/v1/services", tenant)["services"]}


@pytest.mark.slow
def test_only_the_owner_can_read_the_own_files(server):
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in server.data_dir.iterdir()}

    assert (modes.pop("notes.txt"), stat.S_IMODE(server.data_dir.stat().st_mode)) == (0o755, 0o755)
    assert {"engine", "log", "spanhouse.json", "has_engine"} <= modes.keys()
    assert {name for name, mode in modes.items() if mode & 0o077} == set()


@pytest.mark.slow
def test_token_decides_the_tenant_or_is_refused(server):
    def add_token(name, role):
        result = invoke_command("tokens", "add", name, "--role", role, f"--data-dir={server.data_dir}")
        return f"Bearer {result.stdout.strip()}"

    sender, viewer = add_token("billing", "sender@finance"), add_token("grafana", "viewer@finance")

    assert send(server, "billing", sender) == send(server, "shop", "Bearer of-another-vendor") == 200
    assert send(server, "other tenant", sender, **{"X-Scope-OrgID": "default"}) == send(server, "viewer", viewer) == 403
    assert send(server, "cut off", sender[:-1]) == send(server, "unknown", f"{sender[:-3]}abc") == 401
    eventually(lambda: is_log_empty(server))
    assert (list_services(server, "finance"), list_services(server, "default")) == ({"billing"}, {"shop"})


@pytest.mark.slow
@pytest.mark.parametrize(
    "headers", [{"Host": "evil.com:9090"}, {"Host": "evil.com"}, {"X-Forwarded-Host": "localhost, evil.com:443"}]
)
def test_api_refuses_a_foreign_name_on_any_port(server, headers):
    status, body = server.get("/api/v1/services", headers=headers)

    assert (status, b"`hosts`" in body) == (403, True)
    assert server.get("/readyz", headers=headers)[0] == send(server, "shop", "", **headers) == 200


@pytest.mark.slow
def test_variable_of_the_shell_does_not_redirect_the_own_traces(server, other_vendor):
    eventually(lambda: "spanhouse" in list_services(server, "_spanhouse"))

    assert other_vendor.requests == []


@pytest.mark.parametrize(
    ("flags", "access"),
    [
        ({}, "open"),
        ({"http": "localhost:8080", "otlp_http": "0.0.0.0:4318"}, "open"),
        ({"http": "0.0.0.0:8080"}, "required"),
        ({"jaeger_grpc": "[::]:16685"}, "required"),
        ({"http": "192.0.2.7:8080", "access": "open"}, "open"),
    ],
)
def test_api_beyond_loopback_requires_a_login(flags, access):
    assert load(flags, environment={}).settings.access == access
