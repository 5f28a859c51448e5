"""The errors of failing calls: how they group origins, and how causes and titles name them."""

from dataclasses import replace

import pytest
from spanhouse_alerting.incidents import reasons
from spanhouse_alerting.incidents.call_errors import find_obstacle, is_caused_by_client
from spanhouse_alerting.incidents.description import write_title
from spanhouse_alerting.incidents.incident import Cause

from tests.alerting.incidents.system import DATABASE, MINUTE, NOW, SECOND, firing
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    MILLISECOND,
    PRODUCER,
    SERVER,
    group_by_service,
    key_values,
    request,
    span,
)

SERVICES = ("ads", "cart", "mail", "stock")
REFUSED = "ConnectionRefusedError: connection refused"
STATUS_500 = "500"


def call(callee, parent, error):
    """Return the spans of a call. Only a call that succeeds or gets the status 500 reaches its server."""
    attributes = {"server.address": callee}
    if callee == DATABASE:
        attributes |= {"db.system.name": "postgresql", "db.namespace": "books", "server.address": "db"}
        attributes |= {"db.response.status_code": error[:5]} if error[:5].isdigit() else {}
    elif error == STATUS_500:
        attributes |= {"http.response.status_code": 500, "error.type": "500"}
    start, has_failed = parent.start_time_unix_nano, bool(error)
    client = span(kind=CLIENT, parent=parent, start=start, error=has_failed, attributes=attributes)
    client.status.message = "" if error == STATUS_500 else error
    is_served = callee != DATABASE and error in ("", STATUS_500)
    return [("web", client), *[(callee, span(kind=SERVER, parent=client, start=start, error=has_failed))] * is_served]


def send(system, start, errors, hosts):
    spans = []
    for number in range(25):
        root = span(kind=SERVER, start=(start + number * SECOND) * MILLISECOND, error=bool(errors))
        spans.append(("web", root))
        for callee in (*SERVICES, DATABASE):
            spans += call(callee, root, errors.get(callee, ""))
    export = request(group_by_service(spans))
    for group in export.resource_spans:
        name = group.resource.attributes[0].value.string_value
        group.resource.attributes.extend(key_values({"host.name": hosts.get(name, f"{name}-container")}))
    system.service.feed([export], tenant=system.queries.tenant, received_at=start * MILLISECOND)


def break_calls(system, errors, *alerts, hosts=None):
    """Let the calls of `web` to some nodes fail, and return the incidents after the graph was read."""
    send(system, NOW - 40 * MINUTE, {}, hosts or {})
    send(system, NOW - 50 * SECOND, errors, hosts or {})
    dependencies = [firing("DependencyFailing", type="errors", client="web", server=node) for node in errors]
    system.run_round(firing("ServiceFailing", "web", type="errors"), *dependencies, *alerts)
    system.read_graph()
    return system.incidents


@pytest.mark.parametrize(
    ("error", "clause"),
    [
        ("gaierror: [Errno -3] Temporary failure in name resolution", "Name resolution"),
        ("dial tcp: lookup cart on 10.96.0.10:53: read udp: connection refused", "Name resolution"),
        ("java.net.UnknownHostException: cart", "Name resolution"),
        ("name resolver error: produced zero addresses", "Name resolution"),
        ("x509: certificate has expired or is not yet valid", "TLS"),
        ("connect ECONNREFUSED 10.0.0.7:80", "refused"),
        ("dial tcp 10.0.0.7:80: i/o timeout", "time out"),
        ("Error: read ECONNRESET", "break"),
    ],
)
def test_obstacles_are_known_in_several_languages(error, clause):
    assert clause in find_obstacle(error).clause


@pytest.mark.parametrize(
    ("code", "error", "is_client_error"),
    [
        ("23505", "", True),
        ("42P01", "", True),
        ("1062", "", True),
        ("ORA-00001", "", True),
        ("", "IntegrityError: UNIQUE constraint failed: users.name", True),
        ("53300", "too many connections", False),
        ("40P01", "deadlock detected", False),
        ("1040", "Too many connections", False),
    ],
)
def test_only_errors_of_the_statement_are_caused_by_the_client(code, error, is_client_error):
    assert is_caused_by_client(code, error) == is_client_error


@pytest.mark.slow
def test_one_error_on_many_edges_is_one_incident_that_names_it(system):
    errors = {node: f"getaddrinfo ENOTFOUND {node}" for node in (*SERVICES, DATABASE)}

    (incident,) = break_calls(system, errors)

    assert set(incident.origins) == set(errors)
    assert incident.title == "Name resolution fails for ads, cart and 3 others, which affects web"
    assert incident.cause.is_likely
    assert "getaddrinfo ENOTFOUND" in incident.cause.text

    system.correlate()

    assert [(own.title, bool(own.cause.traces)) for own in system.incidents] == [(incident.title, True)]


@pytest.mark.slow
@pytest.mark.parametrize("errors", [dict.fromkeys(SERVICES, STATUS_500), dict.fromkeys(SERVICES[:3], REFUSED)])
def test_faults_that_only_look_alike_stay_apart(system, errors):
    incidents = break_calls(system, errors)

    assert sorted(incident.origins for incident in incidents) == [(node,) for node in errors]


@pytest.mark.slow
def test_cause_of_a_dead_service_names_the_error_of_its_callers(system):
    (incident,) = break_calls(system, {"cart": REFUSED})

    assert incident.origins == ("cart",)
    assert incident.title == "Connections to cart are refused, which affects web"
    assert incident.cause.text == f'25 of 25 recent calls to cart failed before they reached it, with "{REFUSED}".'


@pytest.mark.slow
def test_graph_without_reasons_still_says_that_a_service_was_not_reached(system, monkeypatch):
    monkeypatch.setattr(reasons, "_FAILURES_SQL", "SELECT throwIf(%s)")

    (incident,) = break_calls(system, {"cart": REFUSED})

    assert incident.cause.text == "25 of 25 recent calls to cart got no answer from it."


@pytest.mark.slow
def test_services_of_a_dead_host_and_its_alert_are_one_incident(system):
    silence = firing("NodeNotReporting", job="spanhouse-agent", host="vm-7")
    errors, hosts = {"ads": REFUSED, "cart": "ReadTimeout"}, {"ads": "vm-7", "cart": "vm-7"}

    (incident,) = break_calls(system, errors, silence, hosts=hosts)

    assert incident.origins == ("ads", "cart", "vm-7")
    assert incident.title.startswith("Host vm-7 is down, and ads and cart on it, which affects web")


@pytest.mark.slow
def test_host_on_which_something_still_runs_joins_nothing(system):
    hosts = dict.fromkeys(SERVICES, "vm-7")

    incidents = break_calls(system, {"ads": REFUSED, "cart": REFUSED}, hosts=hosts)

    assert sorted(incident.origins for incident in incidents) == [("ads",), ("cart",)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "origin", "title"),
    [
        ("23505: duplicate key value", "web", f"web sends statements that {DATABASE} rejects"),
        ("53100: could not extend file", DATABASE, f"{DATABASE} fails"),
    ],
)
def test_errors_of_a_database_begin_at_the_client_that_caused_them(system, error, origin, title):
    (incident,) = break_calls(system, {DATABASE: error})

    assert (incident.origins, incident.cause.node) == ((origin,), origin)
    assert incident.title.startswith(title)
    assert error[7:] in incident.cause.text


@pytest.mark.slow
@pytest.mark.parametrize("host", [{"instance": "5f0c1c1e-8a55-4d0b-9d7e-3b1f6a2c9e10"}, {"host_name": "cart"}])
def test_busy_host_of_a_service_has_its_own_incident(system, host):
    labels = {"job": "cart", "type": "resource-exhaustion", **host}
    alerts = [firing(name, **labels) for name in ("HostCpuHigh", "HostCpuExhausted")]
    alerts = [replace(alert, annotations={"summary": "The host of cart is busy"}) for alert in alerts]

    of_service, of_host = break_calls(system, {"cart": STATUS_500}, *alerts)

    assert (len(of_service.alerts), of_service.origins) == (2, ("cart",))
    assert (of_host.services, of_host.title) == (("the host of cart",), "The host of cart is busy")


@pytest.mark.slow
@pytest.mark.parametrize(("messages", "titles"), [
    (400, ["The queue orders floods audit and billing with messages"]),
    (40, ["audit fails", "billing fails"]),
])  # fmt: skip
def test_consumers_of_a_queue_share_an_incident_only_if_it_is_flooded(system, messages, titles):
    queue = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    for start, count in ((NOW - 40 * MINUTE, 20), (NOW - 50 * SECOND, messages)):
        spans = []
        for number in range(count):
            at, has_failed = (start + number * 10) * MILLISECOND, count == messages
            sent = span(kind=PRODUCER, start=at, attributes=queue)
            spans.append(("web", sent))
            fields = {"kind": CONSUMER, "parent": sent, "start": at, "error": has_failed, "attributes": queue}
            spans += [(name, span(**fields)) for name in ("audit", "billing")]
        system.send(spans, start)

    system.run_round(*(firing("ServiceFailing", name, type="errors") for name in ("audit", "billing")))
    system.read_graph()

    assert [incident.title for incident in system.incidents] == titles


def test_origin_titles_an_incident_whose_cause_is_unclear():
    alerts = [firing("ServiceSlow", name, type="high-latency") for name in ("proxy", "web")]
    shared = [firing("ServiceSlow", "mobile", type="high-latency")]
    elsewhere = Cause(node="web", verdict="unclear", basis="latency")

    assert write_title(alerts, None, origins=["cart"]) == "cart is slow, and with it proxy and web"
    assert write_title(alerts, elsewhere, "", ["cart"], shared) == "cart is slow, and with it proxy, web and mobile"


def test_title_names_no_rule_that_has_a_summary():
    alerts = [replace(firing("ServiceFailing", node), annotations={"summary": f"{node} fails"}) for node in "abcde"]

    assert write_title(alerts, None) == "a fails; alerts also on b, c and 2 others"
    assert write_title([*alerts, firing("Mine", "f", severity="critical")], None) == "Mine on f, a and 4 others"


@pytest.mark.slow
def test_error_whose_words_are_all_masked_is_not_quoted(system):
    (incident,) = break_calls(system, {DATABASE: "7f3a9c21e4b85d60"})

    assert incident.cause.text == f"25 of 25 recent requests to {DATABASE} began to fail there."
