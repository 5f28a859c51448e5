"""Each origin of harm has one incident, and the alerts of callers follow the origins."""

import random
from dataclasses import replace

import pytest
from spanhouse_alerting.incidents.call_graph import CallGraph, Harm, Reachability, Reason
from spanhouse_alerting.incidents.correlation import GraphUpdate, correlate
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.records.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState

from tests.alerting.incidents.system import HOUR, MINUTE, NOW, SECOND, System, Traffic, firing, resolved
from tests.support.effort import IS_RELEASE
from tests.support.spans import CLIENT, MILLISECOND, SERVER, span

SHOP = {"proxy": ["frontend"], "frontend": ["catalog", "payment"], "payment": ["bank"]}
TYPES = {"failures": "errors", "delays": "high-latency"}


def failing(service, at=NOW):
    return firing("ServiceFailing", service, type="errors", at=at)


def graph_with(at, symptom="failing", **origins):
    """Return the graph of SHOP. origins: the harm that begins at each."""
    calls = [(client, server) for client, servers in SHOP.items() for server in servers]
    nodes = {node for call in calls for node in call}
    amounts = {node: sum(origins.get(own, 0) for own in Reachability(calls).called_by([node])) for node in nodes}
    amounts = {node: amount for node, amount in amounts.items() if amount}
    harm = Harm(amounts, {call: amounts[call[1]] for call in calls if call[1] in amounts}, set(amounts))
    symptoms, requests = {call: {symptom} for call in harm.calls}, dict.fromkeys(nodes, 100)
    return CallGraph(
        dict.fromkeys(calls, 0), symptoms, services=nodes, harm={symptom: harm}, requests=requests, read_at=at
    )


class Rounds:
    """The correlation of alerts with given graphs."""

    def __init__(self):
        self.state = TenantState()

    def run(self, minute, *changes, graph=None, **origins):
        now = NOW + minute * MINUTE
        graph = graph or graph_with(now, **origins)
        self.state.apply(changes)
        for update in (None, GraphUpdate(now, graph)):
            self.state.apply(correlate(self.state, now, graph, update=update))
        return self.describe()

    def resolve(self, service, minute):
        return resolved(self.state[Alert][failing(service).key], NOW + minute * MINUTE)

    def describe(self):
        """Return the services with a firing alert, by the origins of the open incidents."""
        alerts = [alert for alert in self.state[Alert].values() if alert.state == "firing"]
        return {
            " ".join(incident.origins): sorted(alert.labels["service"] for alert in alerts if alert.incident == key)
            for key, incident in self.state[Incident].items()
            if incident.ended_at is None
        }

    def incident(self, origin):
        (incident,) = (own for own in self.state[Incident].values() if origin in own.origins and not own.merged_into)
        return incident


@pytest.fixture
def rounds():
    rounds = Rounds()
    assert rounds.run(0, *map(failing, ("proxy", "frontend", "catalog")), catalog=50) == {
        "catalog": ["catalog", "frontend", "proxy"]
    }
    return rounds


def test_next_fault_gets_its_own_incident_and_then_the_alerts_of_the_callers(rounds):
    first = rounds.incident("catalog")
    rounds.state.apply([Acknowledgement(target=first.id, by="ann", at=NOW, until=NOW + HOUR)])

    both = rounds.run(10, failing("payment", NOW + 10 * MINUTE), catalog=20, payment=30)
    shared = rounds.incident("payment").shared_alerts
    second = rounds.run(12, rounds.resolve("catalog", 11), payment=50)
    last = rounds.run(17, payment=50)

    assert both == {"catalog": ["catalog", "frontend", "proxy"], "payment": ["payment"]}
    assert set(shared) == {failing("frontend").key, failing("proxy").key}
    assert second == {"catalog": [], "payment": ["frontend", "payment", "proxy"]}
    assert last == {"payment": ["frontend", "payment", "proxy"]}
    assert [rounds.incident(node).cause.node for node in ("catalog", "payment")] == ["catalog", "payment"]
    assert rounds.incident("catalog").id == first.id
    moved = rounds.state[Alert][failing("proxy").key]
    assert find_acknowledgement(moved, rounds.state[Acknowledgement], NOW + 17 * MINUTE) is None


def test_new_alert_of_a_shared_caller_joins_the_later_origin(rounds):
    rounds.run(6, failing("payment", NOW + 6 * MINUTE), catalog=50, payment=30)
    route = firing("OperationFailing", "frontend", type="errors", request="POST /pay", at=NOW + 8 * MINUTE)

    rounds.run(8, route, catalog=50, payment=30)

    assert rounds.state[Alert][route.key].incident == rounds.incident("payment").id


def test_next_fault_is_apart_from_an_incident_that_the_graph_has_never_explained():
    rounds = Rounds()
    rounds.run(0, failing("frontend"), firing("Calls", "catalog", type="errors", client="frontend", server="catalog"))
    (first,) = (key for key, incident in rounds.state[Incident].items() if not incident.merged_into)
    rounds.run(3, *(resolved(own, NOW + 3 * MINUTE) for own in rounds.state[Alert].values() if own.name == "Calls"))

    result = rounds.run(10, failing("payment", NOW + 10 * MINUTE), payment=50)

    assert result == {"payment": ["frontend", "payment"]}
    assert rounds.incident("payment").id != first


def test_origin_without_an_alert_takes_one_after_two_graphs(rounds):
    noise = [
        rounds.run(minute, catalog=50, **other) for minute, other in ((6, {"bank": 40}), (7, {}), (8, {"bank": 40}))
    ]
    lasting = rounds.run(9, catalog=50, bank=40)

    assert noise == [{"catalog": ["catalog", "frontend", "proxy"]}] * 3
    assert (len(lasting["bank"]), len(lasting["catalog"])) == (1, 2)
    assert rounds.incident("bank").cause.node == "bank"
    assert rounds.run(10, catalog=50, bank=40) == lasting


@pytest.mark.parametrize(("minute", "is_same"), [(1, True), (10, False)])
def test_deeper_origin_corrects_only_a_young_incident(minute, is_same):
    rounds = Rounds()
    rounds.run(0, failing("frontend"), failing("payment"), payment=50)
    first = rounds.incident("payment")

    rounds.run(minute, bank=50)

    assert rounds.run(minute + 1, bank=50)["bank"] == ["frontend", "payment"]
    assert (rounds.incident("bank").id == first.id, rounds.incident("bank").cause.node) == (is_same, "bank")


@pytest.mark.parametrize(("origin", "incidents"), [("catalog", 1), ("payment", 2)])
def test_alert_that_fires_again_returns_only_to_the_same_origin(rounds, origin, incidents):
    rounds.run(6, *(rounds.resolve(name, 6) for name in ("proxy", "frontend", "catalog")), catalog=10)
    now = NOW + 9 * MINUTE
    rounds.state.apply([failing("frontend", now)])
    rounds.state.apply(correlate(rounds.state, now, graph_with(NOW + 6 * MINUTE, catalog=10)))
    assert rounds.state[Incident][rounds.state[Alert][failing("proxy").key].incident].recovered_at

    result = rounds.run(9, **{origin: 50})

    assert (result[origin], len(result)) == (["frontend"], incidents)


@pytest.mark.parametrize(("error", "incidents"), [("invalid token", 1), ("connection refused", 2)])
def test_only_the_same_error_is_a_relapse(rounds, error, incidents):
    def failing_with(minute, text):
        return replace(graph_with(NOW + minute * MINUTE, catalog=50), reasons={"catalog": Reason(text)})

    rounds.run(1, graph=failing_with(1, "invalid token"))
    rounds.run(8, *(rounds.resolve(service, 8) for service in ("proxy", "frontend", "catalog")))

    result = rounds.run(11, failing("frontend", NOW + 11 * MINUTE), graph=failing_with(11, error))

    assert result == {"catalog": ["frontend"]}
    assert sum(not incident.merged_into for incident in rounds.state[Incident].values()) == incidents


@pytest.mark.parametrize(("route", "origin"), [("GET /ads", "catalog"), ("GET /items", "payment")])
def test_alert_of_a_route_moves_only_while_the_route_fails(rounds, route, origin):
    alert = firing("OperationFailing", "frontend", type="errors", request="GET /items", at=NOW + MINUTE)
    rounds.run(1, alert, catalog=50)

    for minute in (8, 9):
        graph = replace(graph_with(NOW + minute * MINUTE, payment=30), failing_routes={("frontend", route)})
        rounds.run(minute, graph=graph)

    assert rounds.state[Alert][alert.key].incident == rounds.incident(origin).id


def test_fault_long_after_the_last_one_of_its_origin_is_a_new_incident(rounds):
    first = rounds.incident("catalog")
    rounds.run(11, rounds.resolve("catalog", 10))
    assert rounds.run(17, *(rounds.resolve(name, 17) for name in ("proxy", "frontend"))) == {}

    rounds.run(19, failing("frontend", NOW + 19 * MINUTE), catalog=50)

    assert rounds.state[Alert][failing("frontend").key].incident not in ("", first.id)


def test_relapse_continues_the_incident_if_the_graph_has_missed_the_harm(rounds):
    first = rounds.incident("catalog")
    rounds.run(60)
    rounds.run(80, *(rounds.resolve(name, 80) for name in ("proxy", "frontend", "catalog")))

    assert rounds.run(81, failing("catalog", NOW + 81 * MINUTE)) == {"catalog": ["catalog"]}
    assert rounds.incident("catalog").id == first.id


def test_one_graph_does_not_make_a_caller_an_origin(rounds):
    noise = [rounds.run(minute, catalog=50, frontend=own) for minute, own in ((6, 30), (7, 0), (8, 30))]

    assert noise == [{"catalog": ["catalog", "frontend", "proxy"]}] * 3
    assert rounds.run(9, catalog=50, frontend=30) == {"catalog": ["catalog", "proxy"], "frontend": ["frontend"]}


def test_alert_that_follows_its_origin_falls_under_the_acknowledgement_there(rounds):
    rounds.run(10, failing("payment", NOW + 10 * MINUTE), catalog=20, payment=30)
    target = rounds.incident("payment").id
    rounds.state.apply([Acknowledgement(target=target, by="ann", at=NOW + 11 * MINUTE, until=NOW + HOUR)])

    rounds.run(12, rounds.resolve("catalog", 11), payment=50)

    moved = rounds.state[Alert][failing("proxy").key]
    assert find_acknowledgement(moved, rounds.state[Acknowledgement], NOW + 12 * MINUTE).target == target


def test_alert_of_an_objective_does_not_connect_two_origins(rounds):
    rounds.run(6, firing("Burn", "frontend", slo="shop", type="errors", at=NOW + 6 * MINUTE), catalog=50)
    rounds.run(7, catalog=50, bank=50)

    assert set(rounds.run(8, catalog=50, bank=50)) == {"catalog", "bank"}


def test_lasting_alert_of_a_user_does_not_hide_the_next_outage(rounds):
    first = rounds.incident("catalog")
    rounds.run(2, firing("Cpu", "frontend"), catalog=50)
    rounds.run(8, *(rounds.resolve(name, 8) for name in ("proxy", "frontend", "catalog")))
    assert rounds.run(20) == {"": ["frontend"]}
    assert "catalog" not in rounds.state[Incident][first.id].title

    rounds.run(60, failing("frontend", NOW + HOUR))
    assert rounds.state[Alert][failing("frontend").key].incident != first.id
    explained = rounds.run(61, failing("catalog", NOW + HOUR), catalog=50)

    assert explained == {"": ["frontend"], "catalog": ["catalog", "frontend"]}
    assert rounds.incident("catalog").id != first.id


def test_title_names_the_callers_whose_alerts_another_incident_has(rounds):
    rounds.run(6, failing("payment"), catalog=50, payment=50)

    assert rounds.incident("payment").title.startswith("payment fails, and with it ")
    assert "frontend" in rounds.incident("payment").title


def test_harm_that_returns_gets_a_new_cause(rounds):
    rounds.run(11)
    assert rounds.incident("catalog").cause.determined_at == NOW

    rounds.run(14, catalog=20)

    assert rounds.incident("catalog").cause.determined_at == NOW + 14 * MINUTE


def test_alert_of_a_user_joins_the_incident_that_begins_at_its_node(rounds):
    rounds.run(6, failing("payment"), catalog=50, payment=50, frontend=0)

    result = rounds.run(7, firing("Disk", "payment"), firing("Cpu", "frontend"), catalog=50, payment=50)

    assert result == {"catalog": ["catalog", "frontend", "frontend", "proxy"], "payment": ["payment", "payment"]}


def test_merge_and_split_by_a_user_last(rounds):
    rounds.run(6, failing("payment"), catalog=50, payment=50)
    ids = {"incident": rounds.incident("catalog").id, "other": rounds.incident("payment").id}
    merge = IncidentRequest(id="m", action="merge", at=NOW, **ids)
    split = IncidentRequest(id="s", action="split", at=NOW, incident=ids["incident"], alerts=(failing("catalog").key,))

    merged = [rounds.run(7, merge, catalog=50, payment=50), rounds.run(15, catalog=50, payment=50)]
    rounds.run(16, split, catalog=50, payment=50)
    rounds.run(25, catalog=50, payment=50)

    assert merged == [{"catalog payment": ["catalog", "frontend", "payment", "proxy"]}] * 2
    assert [alert.labels["service"] for alert in rounds.state[Alert].values() if alert.incident == "s"] == ["catalog"]


def test_merged_alert_stays_when_its_own_harm_shows(rounds):
    rounds.run(6, failing("payment", NOW + 6 * MINUTE), catalog=50)
    first, second = (key for key, incident in rounds.state[Incident].items() if incident.ended_at is None)
    rounds.run(7, IncidentRequest(id="m", action="merge", at=NOW, incident=first, other=second), catalog=50)

    later = [rounds.run(minute, catalog=50, payment=50) for minute in (8, 9)]

    assert later == [{"catalog payment": ["catalog", "frontend", "payment", "proxy"]}] * 2


def test_split_alert_of_a_caller_stays_apart_and_takes_no_origin(rounds):
    rounds.run(6, failing("payment"), catalog=50, payment=50)
    target, keys = rounds.incident("catalog").id, (failing("proxy").key,)
    split = IncidentRequest(id="s", action="split", at=NOW, incident=target, alerts=keys)

    later = [rounds.run(7, split, catalog=50, payment=50), rounds.run(8, catalog=3, payment=50)]

    assert later == [{"catalog": ["catalog", "frontend"], "payment": ["payment"], "": ["proxy"]}] * 2


def test_arranged_incident_without_origins_stays_together():
    rounds, alerts = Rounds(), [replace(failing(name), incident="old") for name in ("frontend", "catalog", "payment")]
    fields = {"started_at": NOW, "noticed_at": NOW, "alerts": tuple(alert.key for alert in alerts)}
    old = Incident(id="old", title="", severity="error", is_arranged=True, **fields)

    assert rounds.run(5, old, *alerts, catalog=50, payment=50) == {
        "catalog payment": ["catalog", "frontend", "payment"]
    }
    assert list(rounds.state[Incident]) == ["old"]


def test_requests_that_time_out_belong_to_the_slow_service_below():
    slow, failures = graph_with(NOW, "slower", bank=100 * 2 * 10**9), graph_with(NOW, frontend=50)
    graph = replace(slow, harm={**failures.harm, **slow.harm})
    rounds = Rounds()

    result = rounds.run(0, failing("frontend"), firing("Slow", "payment", type="high-latency"), graph=graph)

    assert result == {"bank": ["frontend", "payment"]}
    assert (rounds.incident("bank").cause.node, rounds.incident("bank").cause.basis) == ("bank", "latency")


def send_requests(system, start, *, has_faults):
    """Send 40 requests for products and nine for ads. Faults: catalog fails, and the proxy gives up on slow ads."""
    spans = []
    for number in range(49):
        callee = "ads" if number >= 40 else "catalog"
        is_slow, has_failed = has_faults and callee == "ads", has_faults and number < 12
        waited, worked = (15 * SECOND, 25 * SECOND) if is_slow else (10, 10)
        at = (start + number * 10) * MILLISECOND
        upper = {"start": at, "duration": waited * MILLISECOND, "error": is_slow or has_failed}
        lower = {"start": at, "duration": worked * MILLISECOND, "error": has_failed}
        root = span(kind=SERVER, **upper)
        forwarded = span(kind=CLIENT, parent=root, **upper)
        served = span(kind=SERVER, parent=forwarded, **upper)
        call = span(kind=CLIENT, parent=served, **lower)
        spans += [("proxy", root), ("proxy", forwarded), ("frontend", served), ("frontend", call)]
        spans.append((callee, span(kind=SERVER, parent=call, **lower)))
    system.send(spans, start)


@pytest.mark.slow
def test_timeouts_above_rare_slow_calls_are_no_fault_of_the_caller(system):
    send_requests(system, NOW - 40 * MINUTE, has_faults=False)
    send_requests(system, NOW - 50 * SECOND, has_faults=True)
    slow_ads = firing("OperationSlow", "ads", type="high-latency")
    slow_proxy = firing("OperationSlow", "proxy", type="high-latency")
    system.run_round(failing("proxy"), failing("frontend"), failing("catalog"), slow_proxy, slow_ads)

    for minute in (0, 1):
        system.read_graph(NOW + minute * MINUTE)

        assert sorted((own.origins, own.cause.node) for own in system.incidents) == [
            (("ads",), "ads"),
            (("catalog",), "catalog"),
        ]


def create_faults(generator):
    """Return calls, and one to three faults, each with its node, its kind and its minutes."""
    names = [f"s{number}" for number in range(generator.randint(6, 9))]
    calls = {name: [] for name in names}
    for number, name in enumerate(names[1:], 1):
        for client in generator.sample(names[:number], min(number, generator.choice([1, 1, 1, 2]))):
            calls[client].append(name)
    below = Reachability((client, server) for client in calls for server in calls[client])
    nodes, faults = generator.sample(names[1:], generator.randint(1, 3)), []
    for node in nodes:
        # A slow node above another fault cannot be told from one that waits for it.
        is_above = len(below.called_by([node]) & set(nodes)) > 1
        start = generator.choice([0, 0, 3, 8])
        faults.append((node, "failures" if is_above else generator.choice(list(TYPES)), range(start, start + 6)))
    return calls, below, faults


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20 if IS_RELEASE else 2))
def test_each_origin_gets_one_incident_in_any_order_of_alerts(system, seed):
    generator = random.Random(seed)
    calls, below, faults = create_faults(generator)
    usual, other_order = Traffic(calls, ("s0",)), System(system.service, system.queries)
    system.run(usual, NOW - 40 * MINUTE, seed=-1, count=100)

    for minute in range(max(minutes.stop for _, _, minutes in faults) + 1):
        now = NOW + (minute + 1) * MINUTE
        active = [(node, kind) for node, kind, minutes in faults if minute in minutes]
        # A fault that fails half of the requests hides none above it, if these fail more often.
        failures = {
            node: 0.2 + 0.1 * len(below.called_by([node]) & {*dict(active)}) ** 2
            for node, kind in active
            if kind == "failures"
        }
        delays = {node: 100 for node, kind in active if kind == "delays"}
        system.run(replace(usual, failures=failures, delays=delays), now - 50 * SECOND, seed=minute, count=60)
        # Rules need a minute to fire, and three to recover.
        noticed = [(node, kind) for node, kind, minutes in faults if minutes.start < minute < minutes.stop + 3]
        alerts = {
            (alert := firing(kind, name, type=TYPES[kind], at=now - SECOND)).key: alert
            for node, kind in noticed
            for name in calls
            if node in below.called_by([name])
        }
        for own in (system, other_order):
            current = {key: alert for key, alert in own.state[Alert].items() if alert.state == "firing"}
            changes = [alert for key, alert in alerts.items() if key not in current]
            changes += [resolved(alert, now) for key, alert in current.items() if key not in alerts]
            for change in generator.sample(changes, len(changes)):
                own.run_round(change, now=now)
                if generator.random() < 0.2:
                    own.read_graph(now)
            own.read_graph(now)

    for own in (system, other_order):
        incidents = [incident for incident in own.state[Incident].values() if not incident.merged_into]
        assert sorted((incident.origins, incident.cause.node) for incident in incidents) == sorted(
            ((node,), node) for node, _, _ in faults
        )
