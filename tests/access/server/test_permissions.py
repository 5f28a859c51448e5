"""Calls all operations that a running server describes, and compares the answers with docs/reference/access.md."""

import re

import grpc
import pytest
from google.protobuf.descriptor_pool import DescriptorPool
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase

pytestmark = [pytest.mark.slow, pytest.mark.enumerates]

# What each operation is. All other GET requests read; any other method has to be listed.
KINDS = {
    "public": [
        "GET /(healthz|readyz|openapi.json|alertmanager/-/healthy|alertmanager/-/ready)",
        "GET /public/(status|badges/{name})",
        "GET /(api/v1/me|sign-in/provider|sign-in/callback)",
        "POST /api/v1/(sign-in|sign-out|invitation|password)",
    ],
    "operate": ["GET /metrics"],
    "manage": [r"\w+ /api/v1/(users|tokens|audit)(/.*)?"],
    "manage data": ["POST /api/v1/(backup|restore-settings|verification|deletions|deletions/preview|sql)"],
    "hand over": ["POST /api/v1/primary"],
    "change checks": ["(PUT|DELETE) /api/v1/checks/{name}", "POST /api/v1/checks/{name}/test"],
    "change receivers": ["(PUT|DELETE) /api/v1/receivers/{name}", "POST /api/v1/receivers/{name}/test"],
    "enrol": ["POST /api/v1/enrolment-tokens"],
    "links": ["PUT /api/v1/link-templates"],
    "privacy": [r"\w+ /api/v1/(privacy/.*|compliance)"],
    "post alerts": ["POST /alertmanager/api/v2/alerts"],
    "test trace": ["POST /api/v1/test-trace"],
    "edit": [
        "POST /api/v1/(incidents/{id}|alerts/{fingerprint})/(acknowledge|accept)",
        "POST /api/v1/incidents/{id}/(analyze|split|merge)",
        "(PUT|DELETE) /api/v1/alerts/groups/{name}",
        "(PUT|DELETE) /api/v1/(alerts/rules|alerts/builtin|slos)/{name}",
        "POST /api/v1/notifications/test",
        "(PUT|POST) /api/v1/weekly-report/(schedule|send)",
        "POST /alertmanager/api/v2/silences",
        "DELETE /alertmanager/api/v2/silence/{id}",
        "POST /api/v1/checks/{name}/(pause|resume)",
        "DELETE /api/v1/nodes/{id}",
        "POST /api/v1/errors/{id}/(resolve|mute|reopen)",
        "(PUT|DELETE) /api/v1/traces/{trace_id}/pin",
        "POST /api/v1/(dashboards|dashboards/import|views)",
        "(PUT|DELETE) /api/v1/(dashboards|views)/{id}",
    ],
    "read": [
        "GET .*",
        "POST /mcp",
        "POST /loki/api/v1/.*",
        "POST /prometheus/api/v1/(query|query_range|query_exemplars|series|labels|format_query|parse_query)",
        "POST /api/v1/(alerts/replay|alerts/preview|slos/preview|dashboards/import/preview|trace-file)",
    ],
}
SENDER = {"post alerts", "test trace"}
EDITOR = {"read", "edit", *SENDER}
ADMIN = {*EDITOR, "change checks", "change receivers", "privacy", "links", "enrol", "manage", "manage data"}
OPEN = {"read", "operate", "test trace"}
PROXY = {"X-Forwarded-For": "192.0.2.1"}
# Installation, role of the token, further headers, tenant, and what is allowed besides public operations.
CLIENTS = {
    "nobody": ("required", None, {}, "shop", set()),
    "wrong token": ("required", None, {"Authorization": f"Bearer spanhouse_{'a' * 43}"}, "shop", set()),
    "enrolled agent": ("required", "agent", {}, "shop", set()),
    "enrolment token": ("required", "enrolment", {}, "shop", set()),
    "viewer": ("required", "viewer@shop", {}, "shop", {"read"}),
    "editor": ("required", "editor@shop", {}, "shop", EDITOR),
    "admin": ("required", "admin@shop", {}, "shop", ADMIN),
    "sender": ("required", "sender@shop", {}, "shop", SENDER),
    "viewer of another tenant": ("required", "viewer@shop", {}, "bank", set()),
    "editor of another tenant": ("required", "editor@shop", {}, "bank", set()),
    "admin of another tenant": ("required", "admin@shop", {}, "bank", {"manage"}),
    "sender of another tenant": ("required", "sender@shop", {}, "bank", set()),
    "operator": ("required", "viewer@_spanhouse", {}, "shop", {"operate"}),
    "admin of all": ("required", "admin", {}, "bank", {*ADMIN, "operate", "hand over"}),
    "user of a proxy": ("required", None, {"X-Forwarded-User": "Erin"}, "shop", EDITOR),
    "stranger of a proxy": ("required", None, {"X-Forwarded-User": "sam"}, "shop", set()),
    "local": (
        "laptop",
        None,
        {},
        "shop",
        {*EDITOR, *OPEN, "change checks", "change receivers", "privacy", "links", "enrol", "hand over"},
    ),
    "remote": ("laptop", None, {**PROXY, "Authorization": "Basic b2Y6YS1wcm94eQ=="}, "shop", OPEN),
    "remote editor": ("laptop", "editor@shop", PROXY, "shop", EDITOR | OPEN),
    "remote editor of another tenant": ("laptop", "editor@shop", PROXY, "bank", OPEN),
}


def kind_of(operation):
    kinds = [kind for kind, patterns in KINDS.items() if any(re.fullmatch(each, operation) for each in patterns)]
    assert kinds, f"the table lacks {operation}"
    return kinds[0]


def expected_refusal(client, kind):
    """Return 401 for those who can only get further by signing in, otherwise 403."""
    is_stranger = client in ("nobody", "wrong token", "enrolled agent", "enrolment token")
    needs_login = is_stranger or (client in ("local", "remote") and kind.startswith("manage"))
    return 401 if needs_login else 403


def error_text(path, response):
    """Return the message of an error, which must have the format of its API."""
    if path.startswith(("/tempo/", "/loki/")):
        assert response.headers["content-type"].startswith("text/plain")
        return response.text
    if path.startswith("/alertmanager/"):
        return response.json().strip()
    if path.startswith("/prometheus/"):
        return response.json()["error"]
    if path.startswith("/api/v3/"):
        return response.json()["error"]["message"]
    if path.startswith("/api/") and not path.startswith("/api/v1/"):
        return response.json()["errors"][0]["msg"]
    assert response.json()["type"] == {401: "unauthenticated", 403: "forbidden"}[response.status_code]
    return response.json()["detail"]


@pytest.mark.parametrize("name", CLIENTS)
def test_http_operations_follow_the_table(request, name):
    installation, role, headers, tenant, allowed = CLIENTS[name]
    answers, expected = {}, {}
    with request.getfixturevalue(installation).client(role, **headers, **{"X-Scope-OrgID": tenant}) as client:
        for path, operations in client.get("/openapi.json").json()["paths"].items():
            for method, description in operations.items():
                operation = f"{method.upper()} {path}"
                # The native API rejects the parameter after the permission, which saves queries and changes.
                url = f"{re.sub('{.*?}', 'abcdef12', path)}?unknown=1"
                response = client.request(method, url, json=None if method == "get" else {})
                status, kind = response.status_code, kind_of(operation)
                answers[operation] = status if status in (401, 403) or status >= 500 else "allowed"
                expected[operation] = "allowed" if kind in {"public", *allowed} else expected_refusal(name, kind)
                if status in (401, 403):
                    assert error_text(path, response), operation
                    assert str(status) in description["responses"], operation
                    assert ("www-authenticate" in response.headers) == (status == 401), operation

    assert answers == expected
    assert {kind_of(operation) for operation in answers} == set(KINDS)


@pytest.mark.parametrize("name", CLIENTS)
def test_grpc_methods_follow_the_table(request, name):
    fixture, role, headers, tenant, allowed = CLIENTS[name]
    installation = request.getfixturevalue(fixture)
    headers = {**headers, "X-Scope-OrgID": tenant}
    headers |= {"Authorization": f"Bearer {installation.tokens[role]}"} if role else {}
    metadata = [(key.lower(), value) for key, value in headers.items()]
    with grpc.insecure_channel(installation.server.addresses["jaeger_grpc"]) as channel:
        database = ProtoReflectionDescriptorDatabase(channel)
        services = [service for service in database.get_services() if not service.startswith("grpc.reflection.")]
        pool = DescriptorPool(database)
        paths = [f"/{each}/{method.name}" for each in services for method in pool.FindServiceByName(each).methods]
        # An invalid message is rejected after the permission.
        codes = {channel.unary_stream(path)(b"\xff", metadata=metadata).code() for path in paths}

    refusals = {401: grpc.StatusCode.UNAUTHENTICATED, 403: grpc.StatusCode.PERMISSION_DENIED}
    assert codes == {
        grpc.StatusCode.INVALID_ARGUMENT if "read" in allowed else refusals[expected_refusal(name, "read")]
    }
