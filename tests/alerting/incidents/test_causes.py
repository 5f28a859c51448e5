import random
from dataclasses import replace

import pytest
from spanhouse_alerting.incidents.call_graph import Reachability
from spanhouse_alerting.incidents.correlation import GraphUpdate
from spanhouse_alerting.incidents.incident import Candidate, Incident, NewEdge, NewVersion
from spanhouse_alerting.records.alert import Alert
from spanhouse_query.http_api.tenant_queries import TenantQueries

from tests.alerting.incidents.system import DATABASE, MINUTE, NOW, SECOND, SHOP, System, Traffic, firing
from tests.query.service import fresh_tenant
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import CLIENT, MILLISECOND, SERVER, span

USUAL = Traffic(SHOP, ("gateway",))
CHAIN = Traffic({"web": ["api"], "api": [DATABASE]}, ("web",))
APART = Traffic({"web": ["search"], "admin": ["reports"]}, ("web", "admin"))
FORK = Traffic({"web": ["search", "cart"]}, ("web",))


@pytest.mark.slow
def test_thirty_alerts_of_ten_services_are_one_incident_with_its_cause(system):
    system.break_down(USUAL, failures={"ledger": 0.6}, versions={"ledger": "2.4.1"})

    system.correlate(*(firing(f"{service}-{number}", service) for service in SHOP for number in range(3)))

    (incident,) = system.incidents
    assert [alert.incident for alert in system.state[Alert].values()] == [incident.id] * 30
    assert (len(incident.alerts), set(incident.services), incident.severity) == (30, set(SHOP), "error")
    assert incident.title == "ledger 2.4.1 fails, and with it 9 services"
    cause = incident.cause
    assert (cause.node, cause.verdict, cause.basis, len(cause.traces)) == ("ledger", "likely", "failures", 3)
    assert cause.began_here == cause.failed_traces >= 20
    assert cause.changes == (NewVersion(service="ledger", version="2.4.1", since=NOW - 50 * SECOND),)
    assert cause.summary == (
        "Likely cause: ledger. operation in ledger fails in 96 % of its traces instead of 0 %. "
        "Version 2.4.1 of ledger is new."
    )


@pytest.mark.slow
def test_cause_is_right_for_nine_of_ten_faults(service):
    """Every node also fails now and then, and the faulty node has no alert of its own."""
    callers = Reachability((server, client) for client, servers in SHOP.items() for server in servers)
    noise = dict.fromkeys(SHOP, 0.005)
    results = []
    for seed in range(10):
        rnd = random.Random(seed)
        node = rnd.choice([*list(SHOP)[1:], DATABASE])
        fault = {"failures": noise | {node: rnd.uniform(0.4, 1)}} if seed % 2 else {"delays": {node: 200}}
        system = System(service, TenantQueries(service.store, fresh_tenant()))
        system.break_down(Traffic(SHOP, ("gateway",), noise), seed=seed, count=30, **fault)
        system.correlate(*(firing(f"{caller}-down", caller) for caller in callers.called_by([node]) - {node}))
        results.append(([(incident.cause.node, incident.cause.verdict) for incident in system.incidents], node))

    assert sum(causes == [(node, "likely")] for causes, node in results) >= 9, results


@pytest.mark.slow
def test_faults_in_unrelated_services_are_two_incidents(system):
    system.break_down(APART, failures={"search": 0.8, "reports": 0.8})

    system.correlate(*(firing("Errors", service) for service in ("web", "search", "admin", "reports")))

    assert [(set(incident.services), incident.cause.node) for incident in system.incidents] == [
        ({"admin", "reports"}, "reports"),
        ({"web", "search"}, "search"),
    ]


@pytest.mark.slow
def test_unchanged_edge_connects_nothing_and_usual_failures_explain_nothing(system):
    system.break_down(Traffic({"web": ["api"]}, ("web",), {"api": 0.2}), count=60)

    system.correlate(firing("Memory", "web"), firing("Certificate", "api"))

    assert [(incident.services, incident.cause.basis) for incident in system.incidents] == [
        (("api",), "alerts"),
        (("web",), "alerts"),
    ]


@pytest.mark.slow
def test_two_origins_below_one_alert_are_unclear(system):
    system.break_down(FORK, failures={"search": 0.7, "cart": 0.7})

    system.correlate(firing("Errors", "web"))

    (incident,) = system.incidents
    assert (incident.cause.verdict, incident.title) == ("unclear", "Errors on web")
    assert {candidate.node for candidate in incident.cause.candidates} == {"search", "cart"}


@pytest.mark.slow
def test_later_alert_of_a_shared_caller_joins_one_of_two_incidents(system):
    system.break_down(FORK, failures={"search": 0.7, "cart": 0.7})
    system.correlate(firing("Errors", "search", at=NOW - SECOND), firing("Errors", "cart"))

    system.correlate(firing("Errors", "web"), now=NOW + MINUTE)

    assert [incident.title for incident in system.incidents] == ["cart fails", "search fails, and with it web"]


@pytest.mark.slow
def test_installation_without_history_names_the_cause_and_nothing_as_new(system):
    system.run(Traffic(CHAIN.calls, CHAIN.roots, {"api": 0.4}), NOW - 50 * SECOND, count=18)

    system.correlate(firing("Errors", "web"), firing("Errors", "api"))

    (incident,) = system.incidents
    assert (incident.title, incident.cause.changes, incident.cause.new_edges) == ("api fails, and with it web", (), ())


@pytest.mark.slow
def test_database_without_spans_is_a_cause(system):
    system.break_down(CHAIN, failures={DATABASE: 0.8}, versions={"api": "2.0"})

    system.correlate(firing("Errors", "web"), firing("Errors", "api"))

    (incident,) = system.incidents
    assert (incident.cause.node, incident.cause.verdict) == (DATABASE, "likely")
    assert [change.version for change in incident.cause.changes] == ["2.0"]


@pytest.mark.slow
def test_rollback_is_a_change(system):
    start = NOW - 50 * SECOND
    system.send(CHAIN.spans(NOW - 100 * MINUTE, 1, 1), NOW - 100 * MINUTE)
    system.run(replace(CHAIN, versions={"api": "2.0"}), NOW - 50 * MINUTE, seed=2)
    system.send(replace(CHAIN, failures={"api": 0.8}).spans(start, 3, 25), start, instance="restarted")

    system.correlate(firing("Errors", "api"))

    (incident,) = system.incidents
    assert incident.cause.changes[0] == NewVersion(service="api", version="1.0", since=start)


@pytest.mark.slow
def test_release_has_the_time_of_its_spans_although_they_arrive_late(system):
    start = NOW - 10 * MINUTE
    system.run(CHAIN, NOW - 40 * MINUTE)
    system.send(replace(CHAIN, failures={"api": 0.8}).spans(start, 3, 25), NOW - MINUTE, {"api": "2.0"})

    system.correlate(firing("Errors", "api"))

    (incident,) = system.incidents
    (release,) = incident.cause.changes
    assert release.version == "2.0"
    assert start <= release.since < start + SECOND


@pytest.mark.slow
def test_failures_that_began_long_before_their_alert_are_not_blamed_on_a_later_slowdown(system):
    system.run(FORK, NOW - 90 * MINUTE, seed=5)
    system.break_down(replace(FORK, failures={"cart": 0.8}), delays={"search": 300})

    system.correlate(firing("Errors", "web", type="errors"))

    assert [incident.title for incident in system.incidents] == ["cart fails, and with it web"]


@pytest.mark.slow
def test_failures_that_began_long_before_an_alert_of_an_objective_have_a_cause(system):
    system.run(FORK, NOW - 90 * MINUTE, seed=5)
    system.break_down(replace(FORK, failures={"cart": 0.8}))

    system.correlate(firing("Errors", "web", type="errors"), firing("Burn", "web", type="slo", slo="web"))

    assert [(incident.cause.node, incident.cause.basis) for incident in system.incidents] == [("cart", "failures")]


def test_services_that_wait_for_the_same_database_are_one_incident(system):
    system.break_down(Traffic({"web": [DATABASE], "admin": [DATABASE]}, ("web", "admin")), delays={DATABASE: 300})

    system.correlate(firing("Slow", "web"), firing("Slow", "admin"))

    (incident,) = system.incidents
    assert incident.title.startswith(f"{DATABASE} is slow, and with it ")
    assert incident.cause.added_ms == pytest.approx(300, abs=2)


@pytest.mark.slow
def test_new_edge_is_evidence(system):
    system.break_down(FORK, calls={"web": ["search", "cart", "ads"]}, failures={"ads": 0.9})

    system.correlate(firing("Errors", "web"))

    (incident,) = system.incidents
    assert (incident.cause.node, incident.cause.new_edges) == ("ads", (NewEdge(client="web", server="ads"),))


@pytest.mark.slow
def test_without_failed_traces_the_cause_is_the_node_that_the_others_call(system):
    system.run(Traffic({"web": ["api"], "api": ["ledger"]}, ("web",)), NOW - 6 * MINUTE - 30 * SECOND, count=40)

    system.correlate(*(firing("Silent", service) for service in ("web", "api", "ledger")))

    (incident,) = system.incidents
    assert (incident.cause.node, incident.cause.verdict, incident.cause.basis) == ("ledger", "likely", "alerts")


@pytest.mark.slow
@pytest.mark.parametrize(("server_ms", "server_fails"), [(5, True), (900, False)], ids=["unmarked span", "timeout"])
def test_failure_begins_at_the_deepest_span(system, server_ms, server_fails):
    spans = []
    for number in range(6):
        start = (NOW - 40 * SECOND + number) * MILLISECOND
        entry = span(kind=SERVER, start=start, duration=102 * MILLISECOND, error=True)
        handler = span(parent=entry, start=start, duration=101 * MILLISECOND)
        call = span(kind=CLIENT, parent=handler, start=start, duration=100 * MILLISECOND, error=True)
        answer = span(kind=SERVER, parent=call, start=start, duration=server_ms * MILLISECOND, error=server_fails)
        spans += [("web", entry), ("web", handler), ("web", call), ("api", answer)]
    system.send(spans, NOW)

    system.correlate(firing("Errors", "web"))

    assert [candidate.node for candidate in system.incidents[0].cause.candidates] == ["api"]


@pytest.mark.slow
def test_incidents_are_merged_and_explained_after_the_graph_could_not_be_read(system):
    system.break_down(CHAIN, failures={"api": 1})
    system.run_round(firing("Errors", "web"), firing("Errors", "api"))
    system.run_round(update=GraphUpdate(NOW, None))
    assert len(system.incidents) == 2

    records = system.correlate(now=NOW + MINUTE)

    (incident,) = system.incidents
    (part,) = (record for record in records if getattr(record, "merged_into", "") == incident.id)
    assert incident.title == "api fails, and with it web"
    assert [note.text for note in incident.notes] == [f"Merged with {part.id}: {part.title}"]


@pytest.mark.slow
def test_evidence_remains_when_the_failures_are_over(system):
    system.break_down(CHAIN, failures={"api": 1})
    system.correlate(firing("Errors", "web"))
    system.run(CHAIN, NOW + 6 * MINUTE)

    system.correlate(now=NOW + 7 * MINUTE)

    assert [(incident.examined_at, incident.cause.node) for incident in system.incidents] == [(NOW + 7 * MINUTE, "api")]


@pytest.mark.slow
def test_service_that_is_down_is_the_cause_instead_of_its_address(system):
    def visit(start, *, is_down):
        server = span(kind=SERVER, start=start * MILLISECOND, error=is_down)
        attributes = {"server.address": "search.shop.svc.cluster.local"}
        client = span(kind=CLIENT, parent=server, start=start * MILLISECOND, error=is_down, attributes=attributes)
        answer = span(kind=SERVER, parent=client, start=start * MILLISECOND)
        return [("web", server), ("web", client), *([] if is_down else [("search", answer)])]

    for start, is_down in ((NOW - 40 * MINUTE, False), (NOW - 50 * SECOND, True)):
        system.send([item for _ in range(25) for item in visit(start, is_down=is_down)], start)

    system.correlate(firing("Errors", "web"))

    (incident,) = system.incidents
    assert (incident.cause.node, incident.cause.began_here) == ("search", 25)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("versions", "cause", "title"),
    [
        ({}, "auth", "auth rejects requests, which affects web"),
        ({"web": "2.0"}, "web", "web 2.0 sends requests that are rejected"),
    ],
)
def test_title_names_rejections_and_the_summary_no_person(system, versions, cause, title):
    def visit(start, *, rejects):
        user = {"user.email": "first@example.com" if rejects else "second@example.com"}
        entry = span(kind=SERVER, start=start * MILLISECOND, error=rejects, attributes=user)
        call = span(kind=CLIENT, parent=entry, start=start * MILLISECOND, error=rejects)
        attributes = {"http.response.status_code": 401 if rejects else 200}
        answer = span(kind=SERVER, parent=call, start=start * MILLISECOND, attributes=attributes)
        return [("web", entry), ("web", call), ("auth", answer)]

    for start, rejects in ((NOW - 40 * MINUTE, False), (NOW - 50 * SECOND, True)):
        system.send(
            [item for _ in range(25) for item in visit(start, rejects=rejects)], start, versions if rejects else {}
        )

    system.correlate(firing("Errors", "web", type="errors"))

    (incident,) = system.incidents
    assert (incident.title, incident.cause.candidates[0]) == (title, Candidate(node=cause, share=1))
    assert incident.cause.text == "auth answers 100 % of its requests with 401 instead of 0 %."


@pytest.mark.slow
def test_logged_error_is_part_of_the_cause_as_one_line_of_text(system):
    records, error = [], "ERROR <!channel> @here https://example.com \x1b denied\nsecond line"
    for start, traffic in ((NOW - 40 * MINUTE, CHAIN), (NOW - 50 * SECOND, replace(CHAIN, failures={"api": 0.7}))):
        system.send(spans := traffic.spans(start, start, 25), start)
        served = [own for service, own in spans if service == "api" and own.kind == SERVER]
        records += [record(error if own.status.code else "ok", at=own.start_time_unix_nano, span=own) for own in served]
    export = logs_request({"api": records})
    store_logs(system.service.store, export, tenant=system.queries.tenant, received_at=NOW * MILLISECOND)

    system.correlate(firing("Errors", "web"))

    (incident,) = system.incidents
    assert (incident.title, incident.cause.basis) == ("api fails, and with it web", "failures")
    assert incident.cause.evidence[1].logs_q.startswith('service = "api" and pattern = ')
    assert 'logs the error "ERROR !channel * https * \N{REPLACEMENT CHARACTER} denied" in ' in incident.cause.summary


@pytest.mark.slow
def test_each_environment_has_its_own_incident_and_cause(system):
    for environment, node in (("production", "search"), ("staging", "cart")):
        system.send(FORK.spans(NOW - 40 * MINUTE, 1, 25), NOW - 40 * MINUTE, environment=environment)
        spans = replace(FORK, failures={node: 0.8}).spans(NOW - 50 * SECOND, 2, 25)
        system.send(spans, NOW - 50 * SECOND, environment=environment)

    system.correlate(*(firing("Errors", "web", environment=name) for name in ("production", "staging")))

    causes = [system.state[Incident][alert.incident].cause for alert in system.state[Alert].values()]
    assert [[candidate.node for candidate in cause.candidates] for cause in causes] == [["search"], ["cart"]]
    assert sorted(incident.environments for incident in system.incidents) == [("production",), ("staging",)]
    assert sorted(incident.title.partition(": ")[0] for incident in system.incidents) == ["production", "staging"]


@pytest.mark.slow
def test_environment_that_spans_lack_does_not_hide_the_cause(system):
    system.break_down(FORK, failures={"cart": 0.8})
    system.correlate(firing("Errors", "web", environment="live"))
    assert system.incidents[0].cause.node == "cart"


@pytest.mark.slow
def test_worker_without_calls_gets_a_cause_from_its_jobs(system):
    for start, fails in ((NOW - 40 * MINUTE, False), (NOW - 50 * SECOND, True)):
        starts = range(start, start + 30 * SECOND, SECOND // 2)
        system.send([("worker", span("import", start=at * MILLISECOND, error=fails)) for at in starts], start)

    system.correlate(firing("Errors", "worker"))

    cause = system.incidents[0].cause
    assert (cause.node, cause.has_evidence) == ("worker", True)
