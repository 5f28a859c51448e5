import random

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_monitors.checks.definition import StoredDefinition
from spanhouse_monitors.heartbeats.reports import Report, encode_report
from spanhouse_monitors.status_page.http_api import BadgeParameters, StatusPage

from tests.monitors.agreement.checked_site import Api, at, nanoseconds, trace_id
from tests.query import edge_rollup
from tests.query.metrics.rollup import roll_up
from tests.query.service import Service
from tests.support.spans import group_by_service, request, span

CHECKS = (
    "{shop: {http: 'https://shop.example', locations: [eu, us], service: team/shop}, idle: {tcp: 'a.example:1'},"
    " blog: {http: 'http://blog.example', locations: [eu]}, old: {ping: b.example, paused: true}}"
)


@pytest.fixture(scope="module")
def shared_api(shared_store):
    api = Api(shared_store)
    with api.client:
        yield api


@pytest.fixture
def api(shared_api, site):
    shared_api.site = site
    shared_api.call(site.start, CHECKS)
    return shared_api


@pytest.mark.slow
def test_list_shows_the_worst_check_first_with_its_locations_and_its_day(api, site):
    certificate = ("probe.ssl.earliest_cert_expiry", at(10**7) / 1000, {})
    site.report("eu", {0: "up", 45: "down"})
    site.report("us", {0: "up", 45: "down"}, more=[certificate])
    site.report("eu", {45: "up"}, "blog")
    site.register("ap", 45)
    api.call(site.step, 80)
    answer = api.get("/api/v1/checks")
    shop, idle, blog, old = answer["checks"]
    assert [check["state"] for check in answer["checks"]] == ["down", "unknown", "up", "paused"]
    assert (shop["since"], shop["uptime"]) == (str(nanoseconds(45)), {"1d": 0.75, "30d": 0.75})
    assert shop["certificate_expires"] == str(nanoseconds(10**7))
    assert shop["locations"][0] == {
        "location": "eu",
        "state": "down",
        "faulty": False,
        "at": str(nanoseconds(45)),
        "duration_ns": 250_000_000,
        "error": "refused",
        "message": "connection refused",
        "phase": "connect",
        "trace_id": trace_id("shop", "eu", 45),
    }
    assert shop["timeline"] == [None] * 47 + ["down"]
    assert [check["timeline"][-1] for check in (idle, blog, old)] == ["unknown", "up", None]
    assert (idle["uptime"]["1d"], idle["locations_total"], blog["duration_ns"]["max"]) == (None, 1, 250_000_000)
    meta = answer["meta"]
    assert (meta["locations"], meta["may_write"], meta["error"]) == (["ap", "eu", "us"], True, None)
    assert meta["timeline_from"] == str(nanoseconds(-47 * 1800))


@pytest.mark.slow
def test_location_without_an_agent_gets_a_suggestion(api, site):
    site.register("EU", 0)
    shop = api.get("/api/v1/checks", {"search": "shop"})["checks"][0]
    messages = [location["message"] for location in shop["locations"]]
    assert messages == ["no agent has this location; did you mean EU?", "no agent has this location"]


@pytest.mark.slow
def test_meta_names_the_primary_of_a_group(api, monkeypatch):
    def primary(path):
        meta = api.get(path)["meta"]
        return meta["primary"], meta["epoch"]

    assert primary("/api/v1/checks") == (None, None)
    monkeypatch.setattr(api, "primary", ("berlin", 3))
    assert primary("/api/v1/checks") == primary("/api/v1/checks/shop") == ("berlin", 3)


@pytest.mark.slow
def test_list_can_be_filtered_and_limited(api):
    def names(**parameters):
        return [check["name"] for check in api.get("/api/v1/checks", parameters)["checks"]]

    assert names(state="paused") == ["old"]
    assert names(type="http", search="BLOG.") == ["blog"]
    assert names(service="team/shop") == names(location="us") == ["shop"]
    meta = api.get("/api/v1/checks", {"limit": 1}, headers={"X-Forwarded-For": "192.0.2.1"})["meta"]
    assert (meta["total"], meta["truncated"], meta["counts"]["unknown"], meta["may_write"]) == (4, True, 3, False)


def test_tenant_without_checks_has_an_empty_list(api):
    assert api.get("/api/v1/checks", headers={"X-Scope-OrgID": "nobody"})["checks"] == []


@pytest.mark.slow
def test_unknown_check_is_not_found(api):
    assert api.get("/api/v1/checks/shpo", status=404)["allowed"][0] == "shop"


@pytest.mark.slow
def test_details_have_history_phases_and_failures(api, site):
    site.report("eu", {1: "up", 16: "down", 31: "down", 46: "unknown"}, "blog", duration=0.5)
    site.report(
        "eu", {1: "up", 16: "down"}, "blog", duration=0.5, more=[("probe.http.duration", 0.125, {"phase": "tls"})]
    )
    api.call(site.step, 80)
    answer = api.get("/api/v1/checks/blog", {"from": at(0), "to": at(120)})
    assert (answer["times"], answer["step_ns"]) == ([str(nanoseconds(0)), str(nanoseconds(60))], 60 * 10**9)
    assert answer["history"]["down"] == [pytest.approx(0.5), None]
    assert answer["uptime"] == pytest.approx(1 / 3)
    assert answer["series"] == [
        {
            "location": "eu",
            "success": [pytest.approx(1 / 3), None],
            "duration_ns": [500_000_000, None],
            "phases_ns": {"tls": [125_000_000, None]},
        }
    ]
    assert [failure["trace_id"] for failure in answer["failures"]] == [trace_id("blog", "eu", t) for t in (31, 16)]


@pytest.mark.slow
def test_uptime_of_30_days_is_read_from_tiers(api, site):
    earlier = -3 * 86400
    for start, outcome in ((earlier, "down"), (-7200, "up")):
        site.report("eu", {start: outcome}, "blog")
        api.call(site.restart)
        api.call(site.step, start + 80)
    roll_up(site, site.tenant)
    site.store.command(f"ALTER TABLE metric_numbers DELETE WHERE tenant = '{site.tenant}' SETTINGS mutations_sync = 1")
    site.now = at(0)
    (blog,) = api.get("/api/v1/checks", {"search": "blog"})["checks"]
    assert blog["uptime"] == {"1d": 1, "30d": 0.5}
    assert blog["timeline"][-5] == "up"


def calls(client, server, *, error=False, is_received=True):
    for _ in range(10):
        options = {"start": nanoseconds(1), "error": error}
        root = span(kind=Span.SPAN_KIND_SERVER, start=nanoseconds(1))
        call = span(kind=Span.SPAN_KIND_CLIENT, parent=root, attributes={"peer.service": server}, **options)
        yield from ((client, root), (client, call))
        if is_received:
            yield server, span(kind=Span.SPAN_KIND_SERVER, parent=call, **options)


@pytest.mark.slow
def test_health_of_a_service_has_its_checks_and_dependencies_worst_first(api, site, tmp_path):
    spans = [*calls("web", "team/shop"), *calls("team/shop", "cart"), *calls("cart", "stock", error=True)]
    spans += calls("team/shop", "mail", error=True, is_received=False)
    long_ago = span(kind=Span.SPAN_KIND_SERVER, start=nanoseconds(-3600))
    Service(site.store, None, tmp_path).feed(
        [request(group_by_service([*spans, ("mail", long_ago)]))], tenant=site.tenant
    )
    site.report("eu", {30: "down"})
    site.now = at(60)
    health = api.get("/api/v1/services/team%2Fshop/health")
    assert (health["status"], health["reasons"]) == ("degraded", ["check shop fails in eu"])
    assert [check["name"] for check in health["checks"]] == ["shop"]
    assert [(other["name"], other["depth"], other["status"], other["reasons"]) for other in health["dependencies"]] == [
        ("mail", 1, "unhealthy", ["100.0% of 10 requests failed"]),
        ("stock", 2, "unhealthy", ["100.0% of 10 requests failed"]),
        ("cart", 1, "healthy", []),
    ]


@pytest.mark.slow
def test_dependency_is_judged_by_the_calls_of_the_service(api, site, tmp_path):
    def statements(client, count, milliseconds, seconds, error=False):
        for _ in range(count):
            options = {"start": nanoseconds(seconds), "duration": milliseconds * 1_000_000, "error": error}
            yield client, span(kind=Span.SPAN_KIND_CLIENT, attributes={"db.system.name": "postgresql"}, **options)

    spans = [*statements("catalog", 10, 30, -3600), *statements("catalog", 10, 200, 1)]
    spans += [*statements("worker", 200, 300, -3600), *statements("worker", 200, 300, 1)]
    spans += statements("cart", 10, 1, 1, error=True)
    service = Service(site.store, api.client, tmp_path)
    service.feed([request(group_by_service(spans))], tenant=site.tenant)
    edge_rollup.roll_up(service)
    site.now = at(60)

    healths = [api.get(f"/api/v1/services/{name}/health") for name in ("catalog", "worker", "cart")]

    assert [health["dependencies"][0]["state"] for health in healths] == ["slower", "healthy", "failing"]


@pytest.mark.slow
def test_usual_errors_follow_the_other_problems_of_dependencies(api, site, tmp_path):
    def statements(database, seconds, failed, milliseconds=10):
        options = {"start": nanoseconds(seconds), "duration": milliseconds * 1_000_000}
        for number in range(100):
            attributes = {"db.system.name": database}
            yield "web", span(kind=Span.SPAN_KIND_CLIENT, attributes=attributes, error=number < failed, **options)

    spans = [*statements("often", -3600, 30), *statements("often", 1, 30)]
    spans += [*statements("rarely", -3600, 4), *statements("rarely", -900, 2), *statements("rarely", 1, 6)]
    spans += [*statements("slower", -3600, 0), *statements("slower", 1, 0, milliseconds=200)]
    service = Service(site.store, api.client, tmp_path)
    service.feed([request(group_by_service(spans))], tenant=site.tenant)
    edge_rollup.roll_up(service)
    site.now = at(60)

    slower, *others = api.get("/api/v1/services/web/health", {"window": "30m"})["dependencies"]

    assert slower["name"] == "slower"
    assert [other["reasons"] for other in others] == [
        ["30.0% of 100 requests failed, as usual"],
        ["6.0% of the requests failed in the last five minutes, as usual"],
    ]


@pytest.mark.slow
def test_errors_of_a_young_service_are_usual_on_its_page_only_if_they_are_in_the_list(api, site, tmp_path):
    rnd, now, spans = random.Random(1), 3630, []
    for number in range(24):
        for seconds in range(now - rnd.randrange(300, 480), now, rnd.choice([1, 3, 6])):
            fields = {"start": nanoseconds(seconds), "error": rnd.random() < 0.1}
            spans.append((f"young-{number}", span(kind=Span.SPAN_KIND_SERVER, **fields)))
    Service(site.store, api.client, tmp_path).feed([request(group_by_service(spans))], tenant=site.tenant)
    site.now = at(now)

    selection = {"from": nanoseconds(now - 3600), "to": nanoseconds(now), "compare": "true"}
    live = Api(site.store, clock=lambda: nanoseconds(now))
    live.site = site
    with live.client:
        in_list = {row["service"]: row["failure"] for row in live.get("/api/v1/services", selection)["services"]}
        on_page = {name: live.get(f"/api/v1/services/{name}/health")["failure"] for name in in_list}

    states = [(failure["usual"], on_page[name]["usual"]) for name, failure in in_list.items() if on_page[name]]
    assert set(states) == {(True, True), (False, False)}


@pytest.mark.slow
def test_missed_runs_are_among_the_failures_of_a_job(api, site):
    api.call(site.start, "{backup: {heartbeat: 60s, grace: 30s}}")
    api.call(site.step, 0)
    exit_codes = {10: 0, 190: 0, 250: 1, 310: 0}
    for seconds in range(10, 400, 30):
        if seconds in exit_codes:
            site.store.insert_metrics(
                site.tenant, encode_report("backup", Report(at(seconds), exit_codes[seconds]), "")
            )
        api.call(site.step, seconds + 15)

    def list_failures(start):
        failures = api.get("/api/v1/checks/backup", {"from": nanoseconds(start), "to": nanoseconds(400)})["failures"]
        return [(failure["at"], failure["error"]) for failure in failures]

    assert list_failures(0) == [(str(nanoseconds(250)), "failed"), (str(nanoseconds(100)), "missed")]
    assert list_failures(260) == []


@pytest.mark.slow
def test_check_with_the_name_of_a_deleted_one_has_no_history(api, site):
    def change(url):
        definition = url and StoredDefinition.model_validate({"http": url, "public": True, "locations": ["eu"]})
        api.call(site.agreement.catalogue.change, site.tenant, "web", lambda _: definition)

    def run(outcome, times):
        for seconds in times:
            site.report("eu", {seconds: outcome}, "web")
            api.call(site.step, seconds + 25)

    async def show_badge():
        with site.agreement.queries(site.tenant).context(site.now) as context:
            return (await status_page.show_badge(context, BadgeParameters(name="web", show="uptime"))).body

    def read_history():
        details = api.get("/api/v1/checks/web", {"from": nanoseconds(0), "to": nanoseconds(600)})
        successes = {share for series in details["series"] for share in series["success"]} - {None}
        return details["uptime"], details["check"]["uptime"]["30d"], len(details["failures"]), successes

    status_page = StatusPage(site.agreement, lambda: site.now)
    change("https://old.example")
    run("down", range(0, 150, 30))
    assert read_history() == (0, 0, 5, {0})
    assert b">0" in api.call(show_badge)

    change(None)
    change("https://new.example")
    assert read_history() == (None, None, 0, set())
    assert b">0" not in api.call(show_badge)

    run("up", range(150, 330, 30))
    change("https://edited.example")
    api.call(site.restart)
    assert read_history() == (1, 1, 0, {1})


@pytest.mark.slow
def test_queue_that_is_behind_is_degraded(api, site, tmp_path):
    spans, attributes = [], {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    for _ in range(20):
        sent = span(kind=Span.SPAN_KIND_PRODUCER, start=nanoseconds(-180), attributes=attributes)
        received = span(kind=Span.SPAN_KIND_CONSUMER, parent=sent, start=nanoseconds(1), attributes=attributes)
        spans += [("web", sent), ("worker", received)]
    service = Service(site.store, api.client, tmp_path)
    service.feed([request(group_by_service(spans))], tenant=site.tenant)
    edge_rollup.roll_up(service)
    site.now = at(60)

    (queue,) = api.get("/api/v1/services/worker/health")["dependencies"]

    assert (queue["type"], queue["status"], queue["reasons"]) == ("messaging", "degraded", ["a consumer is behind"])


def test_service_that_has_only_checks_has_a_health(api):
    assert api.get("/api/v1/services/team/shop/health")["status"] == "unknown"
    api.get("/api/v1/services/nothing/health", status=404)
