"""Bandwidth, reliability and capacity in the topology of peers with the real instrumentation."""

from contextlib import suppress

import pytest
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from spanhouse_instrumentation.peers import Channel, ConnectionMetrics, split, wrap

from tests.query.service_map.test_topology import LATE, MINUTE, RANGE, START, TOPOLOGY, node
from tests.support.sdk_metrics import SdkMetrics

pytestmark = pytest.mark.slow

UNKNOWN_CAPACITY = {"connections": None, "host_cpus": None, "host_memory_bytes": None}


def create_peer(name, exporter, trust):
    attributes = {"service.name": "chat", "service.instance.id": name, "host.name": f"host-{name}"}
    metrics, tracing = SdkMetrics(attributes, START - MINUTE), TracerProvider(resource=Resource(attributes))
    tracing.add_span_processor(SimpleSpanProcessor(exporter))
    providers = {"tracer_provider": tracing, "meter_provider": metrics.provider}
    return Channel("gossip", trust=trust, peer=f"key-{name}", **providers), metrics


def create_agent(instance):
    agent = SdkMetrics({"service.name": "spanhouse-agent", "service.instance.id": instance, "host.name": "host-b"}, 1)
    meter = agent.provider.get_meter("host")
    meter.create_up_down_counter("system.cpu.logical.count", "{cpu}").add(8)
    usage = meter.create_up_down_counter("system.memory.usage", "By")
    usage.add(3000, {"state": "used"})
    usage.add(1000, {"state": "free"})
    return agent


def run_network(service, tenant, trust):
    """Send a message from a to b and c each minute, and return its size. c exports no metrics."""
    exporter = InMemorySpanExporter()
    (a, of_a), (b, of_b), (c, _) = (create_peer(name, exporter, trust) for name in "abc")
    ConnectionMetrics(limit=50, meter_provider=of_b.provider)
    of_a.provider.get_meter("host").create_up_down_counter("system.memory.limit", "By").add(2000)
    processes, exports = (of_a, of_b, create_agent("old"), create_agent("restarted")), b""
    for minute in range(21):
        for receiver in (b, c):
            with a.sent():
                message = wrap(bytes(6000))
            with suppress(ValueError), receiver.received(split(message)[0]):
                if receiver is b and minute % 3 == 0:
                    raise ValueError
        exports += b"".join(process.export(START + minute * MINUTE) for process in processes)
    service.store.insert_metrics(tenant, exports)
    request = encode_spans(exporter.get_finished_spans())
    for group in request.resource_spans:
        for span in group.scope_spans[0].spans:
            span.start_time_unix_nano, span.end_time_unix_nano = LATE, LATE + 1000
    service.feed([request], tenant=tenant)
    return len(message)


@pytest.mark.parametrize("trust", ["trust", "link"])
def test_peers_and_links_have_what_they_report_and_null_otherwise(service, tenant, trust):
    rate = run_network(service, tenant, trust) / 60

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)

    a, b, c = (node(topology, name) for name in "abc")
    assert [peer["bandwidth"] for peer in (a, b, c)] == pytest.approx([2 * rate, rate, None])
    assert [peer["reliability"] for peer in (b, c)] == pytest.approx([2 / 3, 1])
    assert a["capacity"] == UNKNOWN_CAPACITY | {"host_memory_bytes": 2000}
    assert b["capacity"] == {"connections": 50, "host_cpus": 8, "host_memory_bytes": 4000}
    assert c["capacity"] == UNKNOWN_CAPACITY
    links = {edge["server"]: edge for edge in topology["edges"] if edge["client"] == "a"}
    assert [links[name]["bandwidth"] for name in "bc"] == pytest.approx([rate, None])
    assert [links[name]["reliability"] for name in "bc"] == pytest.approx([2 / 3, 1])


def test_group_has_the_bandwidth_of_all_its_instances(service, tenant):
    rate = run_network(service, tenant, "trust") / 60

    topology = service.get(TOPOLOGY, {**RANGE, "group_by": "service.name"}, tenant=tenant)

    assert node(topology, "chat")["bandwidth"] == pytest.approx(3 * rate)


def test_silent_peer_has_no_reliability(service, tenant):
    run_network(service, tenant, "trust")

    topology = service.get(TOPOLOGY, {"from": LATE + 2 * MINUTE, "to": LATE + 5 * MINUTE}, tenant=tenant)

    assert (node(topology, "b")["reliability"], node(topology, "b")["bandwidth"]) == (None, None)
