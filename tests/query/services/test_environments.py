"""The parameter `environment` of the routes that read spans and log records."""

import pytest
from starlette.testclient import TestClient

from tests.query.errors.test_errors import START, failed_span
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

RANGE = {"from": START, "to": START + 600 * SECOND}
SIZES = {"production": 2, "staging": 1}


@pytest.fixture
def get(service, tenant):
    for environment, size in SIZES.items():
        spans = [failed_span(number, "KeyError", "no cart", "") for number in range(size)]
        service.feed([request({"web": spans}, environment=environment)], tenant=tenant)
        records = [record("failed", at=START, severity=17, attributes={"exception.type": "OSError"})] * size
        # The older name of the attribute counts too.
        store_logs(
            service.store,
            logs_request({"web": records}, resource={"deployment.environment": environment}),
            tenant=tenant,
        )
    return lambda path, **parameters: service.get(f"/api/v1/{path}", RANGE | parameters, tenant=tenant)


def test_environments_are_listed(get):
    assert get("environments")["environments"] == ["production", "staging"]


def test_environment_that_sends_only_logs_is_listed(service, tenant):
    logs = logs_request({"web": [record(at=START)]}, resource={"deployment.environment.name": "edge"})
    store_logs(service.store, logs, tenant=tenant)

    assert service.get("/api/v1/environments", RANGE, tenant=tenant)["environments"] == ["edge"]


def test_error_has_its_own_history_in_each_environment(service, tenant):
    def send(environment, minute, kind="KeyError"):
        spans = {"web": [failed_span(minute, kind, "no cart", "")]}
        service.feed([request(spans, environment=environment)], tenant=tenant)

    def get(path, environment, **parameters):
        return service.get(f"/api/v1/{path}", {"environment": environment, **parameters}, tenant=tenant)

    send("staging", 0)
    send("production", 2)
    send("staging", 1, "OnlyStaging")
    ids = {group["type"]: group["id"] for group in get("errors", "", **RANGE)["groups"]}
    local = TestClient(
        service.client.app, "http://localhost", headers={"X-Scope-OrgID": tenant}, client=("127.0.0.1", 50000)
    )
    local.post(f"/api/v1/errors/{ids['KeyError']}/resolve?at={START + 180 * SECOND}", json={}).raise_for_status()
    send("staging", 4)

    assert get("errors/first", "production")["groups"] == [
        {"id": ids["KeyError"], "first_seen": str(START + 120 * SECOND)}
    ]
    assert [get(f"errors/{ids['KeyError']}", name, **RANGE)["group"]["state"] for name in SIZES] == ["resolved", "open"]
    missing = local.get(f"/api/v1/errors/{ids['OnlyStaging']}?environment=production")
    assert (missing.status_code, "in production" in missing.text) == (404, True)


def test_trace_stays_whole_across_environments(service, tenant):
    page = span("GET /", kind=SERVER, start=START)
    payment = span("pay", parent=page, kind=SERVER, start=START, error=True)
    service.feed([request({"web": [page]}, environment="production")], tenant=tenant)
    service.feed([request({"bank": [payment]}, environment="shared")], tenant=tenant)

    def get(path, **parameters):
        return service.get(f"/api/{path}", {"environment": "production", **parameters}, tenant=tenant)

    assert len(get(f"v1/traces/{page.trace_id.hex()}")["resourceSpans"]) == 2
    assert [trace["spans"] for trace in get("v1/traces", q="trace.service = bank", **RANGE)["traces"]] == [2]
    (found,) = get("traces", service="web", start=START // 1000, end=RANGE["to"] // 1000)["data"]
    assert len(found["spans"]) == 2


def test_trace_is_compared_with_those_of_its_environment(service, tenant):
    for environment, durations in {"production": [3, 1], "staging": [10, 10, 10]}.items():
        spans = [span("GET /", kind=SERVER, start=START, duration=seconds * SECOND) for seconds in durations]
        service.feed([request({"web": spans}, environment=environment)], tenant=tenant)

    answer = service.get("/api/v1/traces/compare", {"trace": spans[0].trace_id.hex(), **RANGE}, tenant=tenant)

    assert (answer["base_traces"], answer["base_duration_ns"]) == (2, 10 * SECOND)


def test_environment_is_silent_while_another_goes_on(service, tenant):
    for environment, seconds in (("preview", 60), ("staging", 300), ("production", 500)):
        export = request({"web": [failed_span(0, "KeyError", "no cart", "")]}, environment=environment)
        service.feed([export], tenant=tenant, received_at=START + seconds * SECOND)

    (silent,) = service.get("/api/v1/environments", RANGE, tenant=tenant)["silent"]

    assert (silent["environment"], int(silent["last_seen"]) // SECOND) == ("preview", START // SECOND + 60)
    assert service.get("/api/v1/environments", RANGE | {"environment": "staging"}, tenant=tenant)["silent"] == []


def test_teams_are_those_of_the_selected_environment(service, tenant):
    for environment, team in {"production": "shop", "staging": "lab"}.items():
        export = request({team: [failed_span(0, "KeyError", "no cart", "")]}, environment=environment)
        export.resource_spans[0].resource.attributes.add(key="team").value.string_value = team
        service.feed([export], tenant=tenant)

    answer = service.get("/api/v1/environments", RANGE | {"environment": "production"}, tenant=tenant)

    assert (answer["environments"], answer["teams"]) == (["production", "staging"], ["shop"])


@pytest.mark.parametrize(("environment", "size"), [*SIZES.items(), ("", 3), ("test", 0)])
def test_routes_count_only_the_environment(get, environment, size):
    def select(path, **parameters):
        return get(path, environment=environment, **parameters)

    groups = select("errors")["groups"]
    counts = {
        "traces": select("traces", total="exact")["total"],
        "selected": select("select/compare", q="status = error")["selected"],
        "attributes": select("attributes")["looked_at"],
        "logs": len(select("logs")["logs"]),
        "log counts": select("logs/counts", step="1m")["total"],
        "patterns": sum(row["records"] for row in select("logs/patterns")["patterns"]),
        "exceptions of spans": sum(group["count"] for group in groups if group["type"] == "KeyError"),
        "logged exceptions": sum(group["count"] for group in groups if group["type"] == "OSError"),
        **{group["id"]: select(f"errors/{group['id']}")["group"]["count"] for group in groups},
        **{
            f"analysis of {signal}": sum(
                row["values"][0] for row in select("analyze", signal=signal, group_by="service")["groups"]
            )
            for signal in ("spans", "logs")
        },
    }

    assert counts == dict.fromkeys(counts, size)


def test_promql_warns_of_a_mistyped_environment(service, tenant, get):
    def warn(name):
        parameters = {"query": f'spanhouse_service_requests_total{{environment="{name}"}}', "time": START / SECOND}
        return service.get("/prometheus/api/v1/query", parameters, tenant=tenant).get("warnings", [])

    assert warn("staging") == []
    assert ['"prod"; there are: production, staging' in warning for warning in warn("prod")] == [True]


def test_cursor_belongs_to_its_environment(service, tenant, get):
    for path in ("traces", "logs"):
        page = {"limit": 1, "cursor": get(path, environment="production", limit=1)["cursor"]}

        assert len(get(path, environment="production", **page)[path]) == 1
        assert service.response(f"/api/v1/{path}", page, tenant=tenant).status_code == 400
