"""The rules for Sybil attacks, floods and Spanhouse's memory, each with similar cases that are harmless."""

import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.floods import FloodCounter
from spanhouse_instrumentation.peers import ConnectionMetrics, newcomers
from spanhouse_runtime.resources import Resources
from spanhouse_server.internal_telemetry import process_metrics
from spanhouse_server.internal_telemetry.otlp_metrics import metrics_request

from tests.alerting.evaluation.scenario import Scenario, at
from tests.collector.own_metrics import GaugeReader
from tests.support.sdk_metrics import SdkMetrics
from tests.support.spans import MILLISECOND, SERVER, span
from tests.support.statements import record_statements

pytestmark = pytest.mark.slow

OFFSET = 10_000


def evaluate(system, group, name, minutes):
    """Return the alerts of a built-in rule that have fired."""
    scenario = Scenario(system.queries.store, system.queries.tenant, query_offset=OFFSET)
    scenario.groups = {group: builtin_groups()[group]}
    anyio.run(scenario.evaluate, *minutes)
    assert not scenario.rules(group)[name].error
    return [alert for alert in scenario.alerts(name) if alert.fired_at]


def test_only_many_new_ids_from_one_public_network_are_a_sybil_attack(system, monkeypatch):
    # The pattern of the addresses, and the ids that connect in each minute.
    burst = {7: range(30)}
    cases = {
        "ipv4": ("203.0.113.{}", burst),
        "ipv6": ("2001:db8:1:{}::1", burst),
        "dual stack": ("::ffff:203.0.113.9", {6: range(15), 8: range(15, 30)}),
        "first start": ("203.0.113.{}", {1: range(30)}),
        "reconnect": ("203.0.113.{}", {1: range(30), **burst}),
        "slow growth": ("203.0.113.{}", {6: range(15), 12: range(15, 30)}),
        "many networks": ("198.18.{}.1", burst),
        "many ipv6 networks": ("2001:db8:{}::1", burst),
        "rollout": ("10.1.2.{}", burst),
        "rollout in a vpn": ("100.64.2.{}", burst),
        "ipv6 rollout": ("fd00::{}", burst),
        "no address": ("example.org:{}", burst),
    }
    exports = b""
    monkeypatch.setattr(newcomers, "monotonic", lambda: minute * 60)
    for name, (pattern, ids) in cases.items():
        minute = 0
        sdk = SdkMetrics({"service.name": name, "service.instance.id": name}, at(0) * MILLISECOND)
        connections = ConnectionMetrics(meter_provider=sdk.provider)
        for minute in range(21):
            for number in ids.get(minute, ()):
                connections.opened(peer=f"peer-{number}", address=pattern.format(number))
            exports += sdk.export(at(minute) * MILLISECOND)
    system.queries.store.insert_metrics(system.queries.tenant, exports)

    alerts = evaluate(system, "security", "PeerSybilAttack", [2, 9, 13, 20])

    assert {alert.annotations["summary"] for alert in alerts} == {
        "30 new peer ids from 203.0.113.0/24 connected to ipv4 in five minutes",
        "30 new peer ids from 2001:db8:1::/48 connected to ipv6 in five minutes",
        "30 new peer ids from 203.0.113.0/24 connected to dual stack in five minutes",
    }
    assert {alert.resolution for alert in alerts} == {"recovered"}


def crowd(count):
    return [f"198.51.100.{number % 200}" for number in range(count)]


def requests(service, minutes, addresses, key="client.address"):
    return [
        (service, span(kind=SERVER, start=(at(minute) + number) * MILLISECOND, attributes={key: address}))
        for minute in minutes
        for number, address in enumerate(addresses)
    ]


def find_floods(system, cases, earlier_spans=()):
    spans = list(earlier_spans)
    for service, (usual, surge) in cases.items():
        key = "net.peer.ip" if service == "backend" else "client.address"
        spans += requests(service, range(6), usual, key) + requests(service, [6, 7], surge, key)
    system.send(spans, at(8))
    counter = FloodCounter(system.queries)
    for minute in (7, 8, 9):  # no more spans arrive, and the floods still end
        anyio.run(counter.update, at(minute) + OFFSET, OFFSET)
    return evaluate(system, "security", "RequestFlood", [8, 9, 10])


def test_only_a_surge_from_few_unusual_clients_is_a_flood(system):
    proxy, flood = ["10.0.0.1"], ["203.0.113.7"] * 400 + ["2001:db8::7"] * 200
    # The clients of a usual minute, and of one in the surge.
    cases = {
        "shop": (crowd(60), crowd(60) + flood),
        "backend": (proxy * 60, proxy * 60 + flood),
        "popular": (crowd(60), crowd(660)),
        "behind a proxy": (proxy * 55 + crowd(5), proxy * 655 + crowd(5)),
        "more proxies": (proxy * 60, [f"10.0.0.{number}" for number in range(4)] * 165),
        "steady caller": (flood, flood),
        "small": (crowd(5), flood[:100]),
        "no addresses": ([""] * 60, [""] * 660),
        "no earlier addresses": ([""] * 60, flood),
        "first start": ([], flood),
    }

    alerts = find_floods(system, cases)

    assert {alert.annotations["summary"] for alert in alerts} == {
        f"{service} is flooded by 203.0.113.7, 2001:db8::7" for service in ("shop", "backend")
    }
    assert {(alert.fired_at, alert.resolution) for alert in alerts} == {(at(9), "recovered")}


def test_steps_of_requests_do_not_hide_a_flood(system):
    parents = requests("agent", [6, 7], crowd(1))
    steps = [
        ("agent", span("queue.put", kind=SERVER, parent=parent, start=parent.start_time_unix_nano))
        for _, parent in parents * 700
    ]
    for _, step in steps:
        step.flags = 0x100  # the parent is local

    alerts = find_floods(system, {"agent": (crowd(60), ["203.0.113.7"] * 600)}, parents + steps)

    assert [alert.annotations["summary"] for alert in alerts] == ["agent is flooded by 203.0.113.7"]


def test_proxies_and_batches_are_no_flood_but_an_ipv6_network_is_one(system):
    proxy, probes, batch = ["10.0.0.1"], ["10.0.1.1"] * 40, ["172.20.0.5"] * 600
    cases = {
        "mostly probes": (probes + proxy * 2, probes + proxy * 655),
        "public proxy": (probes + ["198.51.100.1"] * 20, probes + ["198.51.100.1"] * 655),
        "ipv6 proxy": (probes + ["fd00::1"] * 2, probes + ["fd00::1"] * 655),
        "intranet": (probes, probes + ["10.9.9.9"] * 600),
        "known client": (crowd(60), crowd(60) + ["198.51.100.1"] * 600),
        "one network": (crowd(60), [f"2001:db8:0:1:{number:x}::1" for number in range(660)]),
        "many networks": (crowd(60), [f"2001:db8:0:{number:x}::1" for number in range(660)]),
        "dual stack": (crowd(60), [f"::ffff:{address}" for address in crowd(660)]),
        "frequent batch": (crowd(60), crowd(60) + batch),
        "daily batch": (crowd(60), crowd(60) + batch),
    }
    earlier_runs = requests("frequent batch", [-20], batch) + requests("daily batch", [6 - 1440, 7 - 1440], batch)

    alerts = find_floods(system, cases, earlier_runs)

    assert {alert.annotations["summary"] for alert in alerts} == {
        "intranet is flooded by 10.9.9.9",
        "known client is flooded by 198.51.100.1",
        "one network is flooded by 2001:db8:0:1::/64",
    }


def test_only_public_client_is_no_proxy_if_it_was_rare(system):
    probes, client = ["10.0.1.1"] * 40, ["203.0.113.7"]

    alerts = find_floods(system, {"shop": (probes + client, probes + client * 600)})

    assert {alert.annotations["summary"] for alert in alerts} == {"shop is flooded by 203.0.113.7"}


def test_steady_traffic_costs_one_read_of_the_rollups_a_minute(system, monkeypatch):
    system.send(requests("shop", range(8), crowd(600)), at(8))
    counter, store = FloodCounter(system.queries), system.queries.store
    statements = record_statements(store.queries, monkeypatch)

    for minute in (8, 8.5, 9):
        anyio.run(counter.update, at(minute), 0)

    # Only the embedded engine knows that no spans have arrived since.
    assert len(statements) == (1 if store.is_embedded else 2)
    assert not any("spans_v2" in sql for sql in statements)


def test_tenant_without_requests_is_seldom_read(system, monkeypatch):
    counter, store = FloodCounter(system.queries), system.queries.store
    statements = record_statements(store.queries, monkeypatch)

    for minute in range(10):
        anyio.run(counter.update, at(minute), 0)

    assert len(statements) == (1 if store.is_embedded else 2)


def test_memory_is_compared_with_the_limit_of_the_process(system, monkeypatch):
    def create_registry(limit):
        monkeypatch.setattr(process_metrics, "own_resources", lambda: Resources(limit, 1))
        process_metrics.ProcessMetrics(registry := CollectorRegistry(), service="spanhouse", version="1")
        return registry

    read = create_registry(1).get_sample_value
    used = read("spanhouse_memory_used_bytes")
    assert 10e6 < used < read("process_resident_memory_bytes")
    tight, roomy = (list(create_registry(limit).collect()) for limit in (used * 0.8, used * 2))
    exports = b""
    for name, full_minutes in {"full": range(9), "roomy": [], "one peak": [3, 4]}.items():
        resource = {"service.name": "spanhouse", "service.instance.id": name}
        for minute in range(9):
            metrics = tight if minute in full_minutes else roomy
            request = metrics_request(metrics, resource, start_time=0, now=at(minute) * MILLISECOND)
            exports += request.SerializeToString()
    system.queries.store.insert_metrics(system.queries.tenant, exports)

    alerts = evaluate(system, "spanhouse-process", "SpanhouseMemoryHigh", [2, 4, 6, 8])

    assert [alert.labels["instance"] for alert in alerts] == ["full"]


def test_first_dropped_point_of_a_metric_raises_an_alert(system, tmp_path):
    store = system.queries.store
    for metric, hours in (("orders", 0), ("earlier", 3)):
        sql = "INSERT INTO metric_refused SELECT 'shop', {metric:String}, toStartOfHour(now()) - {age:UInt32}, '', 1"
        store.command(sql, {"metric": metric, "age": hours * 3600})

    async def poll():
        gauges = GaugeReader(store, tmp_path)
        await gauges.update()
        return list(gauges.registry.collect())

    request = metrics_request(anyio.run(poll), {}, start_time=0, now=at(1) * MILLISECOND)
    store.insert_metrics(system.queries.tenant, request.SerializeToString())

    alerts = evaluate(system, "spanhouse-ingest", "SpanhouseDropsSeries", [2])

    assert {"orders", "earlier"} & {alert.labels["metric"] for alert in alerts} == {"orders"}
