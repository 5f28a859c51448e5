from __future__ import annotations

import re

import pytest
from jsonschema import Draft202012Validator
from spanhouse_query.logs.records import LogPosition

from tests.query.http_api.schemas import validator
from tests.query.metrics.ingest import feed
from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, number
from tests.support.spans import CLIENT, PRODUCER, SECOND, SERVER, request, span

pytestmark = [pytest.mark.slow, pytest.mark.enumerates]

START = NOW - 300 * SECOND
TRACE = b"\x01" * 16
# The values of the placeholders in paths, and those that differ for a path.
PLACEHOLDERS = {
    "service": "web",
    "client": "web",
    "server": "cart",
    "trace_id": TRACE.hex(),
    "name": "redis",
    "key": "service",
    "id": LogPosition(START, START, 0).id,
}
OTHER_PLACEHOLDERS = {
    "/api/v1/queues/{name}": {"name": "orders"},
    "/api/v1/metrics/attributes/{key}/values": {"key": "host"},
}
# Paths that need an earlier writing request, or are one. tests/query/dashboards covers them.
DOCUMENT_PATHS = {
    f"/api/v1/{path}"
    for path in (
        "dashboards/import",
        "dashboards/import/preview",
        "dashboards/{id}",
        "dashboards/{id}/export",
        "views/{id}",
    )
}
# These need a stored exception. tests/query/errors covers them.
ERROR_PATHS = {f"/api/v1/errors/{{id}}{action}" for action in ("", "/resolve", "/mute", "/reopen")}
# tests/access covers these.
ACCESS_PREFIXES = (
    "/sign-in/",
    *(f"/api/v1/{name}" for name in ("sign-in", "sign-out", "invitation", "password", "users", "tokens", "audit")),
)

# Required parameters.
REQUIRED = {
    "/api/v1/traces/compare": {"trace": TRACE.hex(), "base": TRACE.hex()},
    "/api/v1/diff": {"max_steps": "50", "max_repeats": "10"},
    "/api/v1/select/compare": {"q": "status = error"},
    "/api/v1/traces/{trace_id}/linking-spans": {"span": "01" * 8},
    "/api/v1/explain": {"service": "web"},
    "/api/v1/statements": {"database": "redis"},
    "/api/v1/service-map/operations": {"server": "web"},
}
# Parameters that end a response which otherwise lasts for an hour.
SHORT = {"/api/v1/stream": {"lasting": "1ms"}, "/api/v1/metrics/stream": {"query": "1", "lasting": "1ms"}}


@pytest.fixture(scope="module")
def document(service):
    """Store some data and return the document."""
    server = span("GET", trace_id=TRACE, span_id=b"\1" * 8, kind=SERVER, start=START)
    client = span("call", parent=server, kind=CLIENT, start=START, error=True)
    callee = span("GET", parent=client, kind=SERVER, start=START)
    query = span("GET", kind=CLIENT, start=START, attributes={"db.system.name": "redis"})
    message = span("send", kind=PRODUCER, start=START, attributes={"messaging.destination.name": "orders"})
    service.feed([request({"web": [server, client], "cart": [callee, query, message]})], tenant="default")
    feed(service, "default", {"web": [gauge("queue.size", number(1.0, {"host": "a"}, at=START))]})
    store_logs(service.store, logs_request({"web": [record(at=START, span=server)]}), received_at=START)
    return service.get("/openapi.json")


@pytest.fixture(scope="module")
def paths(document):
    """Return the paths of the native API that can be read with the stored data."""
    other_apis = ("/prometheus/", "/tempo/", "/loki/", *ACCESS_PREFIXES)
    return [
        path
        for path, operations in document["paths"].items()
        if "get" in operations and path not in DOCUMENT_PATHS | ERROR_PATHS
        if not path.startswith(other_apis) and not re.match("/api/(?!v1/)", path)
    ]


def fill(path):
    return path.format(**PLACEHOLDERS | OTHER_PLACEHOLDERS.get(path, {}))


def required_parameters(path):
    is_metric_query = path.startswith("/api/v1/metrics/") and "{" not in path and path not in SHORT
    return {"metric": "queue.size"} if is_metric_query else REQUIRED.get(path, {})


def test_document_has_the_endpoints_of_all_apis(document, paths):
    assert document["openapi"] == "3.1.0"
    assert {"/api/v1/services", "/healthz", *REQUIRED, *OTHER_PLACEHOLDERS} <= set(paths)
    assert document["paths"].keys() >= DOCUMENT_PATHS | ERROR_PATHS


def check_responses_match_schemas(service, document, path):
    responses = document["paths"][path]["get"]["responses"]

    success = service.response(fill(path), required_parameters(path) or SHORT.get(path))
    error = service.response(fill(path), {"nonsense": "1"})

    for response in (success, error):
        media_type = response.headers["content-type"].partition(";")[0]
        schema = responses[str(response.status_code)]["content"][media_type]["schema"]
        content = response.json() if "json" in media_type else response.text
        validator(document, schema).validate(content)
    assert (success.status_code, error.status_code) == (200, 400)


def check_parameters_are_accepted(service, document, path):
    parameters = document["paths"][path]["get"]["parameters"]
    for parameter in parameters:
        Draft202012Validator.check_schema(parameter["schema"])
    examples = {
        parameter["name"]: parameter["schema"].get("default", parameter["schema"].get("examples", ["web"])[0])
        for parameter in parameters
        if parameter["in"] == "query"
        and parameter["name"] not in ("cursor", "q", "from", "to", "group_by", "base_from", "base_to", "span")
        and parameter["name"] not in ("baseline_from", "baseline_to", "traces", "release", "reason", "onset")
        and (path, parameter["name"]) != ("/api/v1/logs/patterns", "compare")
        and not (path == "/api/v1/diff" and parameter["name"].endswith("trace"))  # these exclude the others
        and parameter["name"] != "tenant"  # it has to agree with the header
    }
    choices = {
        parameter["name"]: parameter["schema"]["enum"][0] for parameter in parameters if "enum" in parameter["schema"]
    }
    if path in ("/api/v1/databases/{name}", "/api/v1/statements", "/api/v1/queues/{name}"):
        examples["environment"] = ""  # the named peer is in no other
    narrowed = {"status": "error"} if path in ("/api/v1/traces", "/api/v1/select/critical-path") else {}

    response = service.response(
        fill(path),
        {
            **examples,
            **choices,
            **narrowed,
            **({"q": "x = 1"} if narrowed else {}),
            **required_parameters(path),
            **SHORT.get(path, {}),
        },
    )

    assert response.status_code == 200, response.text


@pytest.mark.parametrize("check", [check_responses_match_schemas, check_parameters_are_accepted])
def test_each_endpoint_is_as_documented(service, document, paths, subtests, check):
    for path in paths:
        with subtests.test(path):
            check(service, document, path)


def test_components_are_valid_schemas_with_descriptions(document):
    for name, schema in document["components"]["schemas"].items():
        Draft202012Validator.check_schema(schema)
        assert schema.get("description"), name


def test_document_has_possible_errors(document):
    def errors(path):
        return [status for status in document["paths"][path]["get"]["responses"] if status != "200"]

    assert errors("/api/v1/services") == ["400", "414", "422", "503", "504"]
    assert errors("/api/v1/traces/{trace_id}") == ["400", "404", "406", "414", "422", "503", "504"]
    assert all("404" in errors(f"/api/v1/{path}") for path in ("service-map/operations", "logs/patterns"))
    assert errors("/readyz") == ["400", "414", "503"]
    assert errors("/healthz") == errors("/metrics") == errors("/openapi.json") == ["400", "414"]


def test_document_has_span_kinds(document):
    kind = document["components"]["schemas"]["Operation"]["properties"]["kind"]

    assert sorted(kind["enum"]) == ["client", "consumer", "internal", "producer", "server", "unspecified"]


def test_document_distinguishes_durations_of_traces_and_spans(document):
    parameters = {
        parameter["name"]: parameter for parameter in document["paths"]["/api/v1/traces"]["get"]["parameters"]
    }

    for name in ("min_duration", "max_duration"):
        assert "of the whole trace" in parameters[name]["description"]
    assert "is the span's own" in parameters["q"]["description"]
