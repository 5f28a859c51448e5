"""Each rule gets OTLP data of nodes that it must report, and of similar ones that it must not."""

import anyio
import pytest
from opentelemetry.exporter.otlp.proto.common.metrics_encoder import encode_metrics
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from spanhouse_alerting.evaluation.catalogue import Catalogue
from spanhouse_alerting.evaluation.expression import Expression
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.rules.new_exceptions import NewExceptionCounter
from spanhouse_alerting.templates import expand_rule_template
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_instrumentation import peers
from spanhouse_instrumentation.peers import newcomers
from spanhouse_query import QueryConfig
from spanhouse_query.documents import Documents
from spanhouse_query.errors import states as error_states
from spanhouse_query.errors.details import ErrorIdParameters, mute_error
from spanhouse_query.errors.groups import ErrorsParameters, error_groups
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.series import Steps

from tests.alerting.incidents.rule_results import RULES, results_of
from tests.alerting.incidents.system import HOUR, MINUTE, NOW, SECOND, System
from tests.query.service import fresh_tenant
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import counter, gauge, histogram, metrics_request, number
from tests.support.spans import CONSUMER, INTERNAL, MILLISECOND, PRODUCER, SERVER, key_values, span

AT = NOW - 30 * SECOND
RECENT, EARLIER = AT - 30 * SECOND, AT - 40 * MINUTE


def requests(service, at, count, *, errors=0, milliseconds=50, kind=SERVER, **options):
    options |= {"kind": kind, "start": at * MILLISECOND, "duration": milliseconds * MILLISECOND}
    return [(service, span(error=index < errors, **options)) for index in range(count)]


def steady(service, end, minutes, count, **options):
    """Return the same requests in each of some minutes."""
    return [item for minute in range(minutes) for item in requests(service, end - minute * MINUTE, count, **options)]


def around_yesterday(service, count):
    return steady(service, RECENT - 22 * HOUR, 4 * 60, count)


def reported(system, rule, label):
    return {labels[label] for labels in results_of(rule, system.queries, AT)}


@pytest.mark.slow
def test_service_that_fails_most_requests_is_reported_without_history(system):
    spans = [
        *requests("broken", RECENT, 15, errors=10),
        *requests("worker", RECENT, 10, errors=10, kind=CONSUMER),
        *requests("laptop", RECENT, 9, errors=9),
        *requests("unreliable", RECENT, 100, errors=30),
        *requests("batch", RECENT, 20, errors=20, kind=INTERNAL),
    ]
    system.send(requests("recovered", AT - 90 * SECOND, 20, errors=20), AT - 85 * SECOND)
    system.send(spans, AT)

    assert reported(system, "ServiceFailing", "service") == {"broken", "worker", "batch"}


@pytest.mark.slow
def test_each_environment_is_judged_alone(system):
    system.send(requests("login", RECENT, 30, errors=30) + requests("mail", RECENT, 30), AT, environment="production")
    system.send(requests("login", RECENT, 900) + requests("mail", RECENT, 60, errors=60), AT, environment="staging")

    failing = {
        (labels["service"], labels["environment"]) for labels in results_of("ServiceFailing", system.queries, AT)
    }
    assert failing == {("login", "production"), ("mail", "staging")}


@pytest.mark.slow
def test_service_that_gets_an_environment_is_not_silent(system):
    for name in ("labelled", "down"):
        system.send(around_yesterday(name, 25) + steady(name, RECENT - 6 * MINUTE, 22, 25), AT)
        system.send(requests(name, RECENT - 12 * HOUR, 5), AT)
    system.send(requests("labelled", RECENT, 25), AT, environment="production")

    assert reported(system, "ServiceSilent", "service") == reported(system, "TrafficCollapsed", "service") == {"down"}


@pytest.mark.slow
def test_service_that_fails_after_a_long_time_is_reported(system):
    spans = []
    for seconds in (30, 61, 130, 3 * 3600):
        spans += requests(f"{seconds} s", RECENT - seconds * SECOND, 10, errors=10, milliseconds=seconds * SECOND)
    system.send(spans, AT)

    assert reported(system, "ServiceFailing", "service") == {"30 s", "61 s", "130 s", "10800 s"}


@pytest.mark.slow
def test_service_whose_nested_server_spans_fail_is_reported(system):
    outer = requests("graph", RECENT, 10)
    inner = [item for _, parent in outer for item in requests("graph", RECENT, 1, errors=1, parent=parent)]
    system.send(outer + inner, AT)

    assert reported(system, "ServiceFailing", "service") == {"graph"}


@pytest.mark.slow
def test_errors_are_compared_with_the_usual_ratio(system):
    # Requests and errors of a minute, earlier and now.
    services = {
        "first errors": (100, 0, 100, 11),
        "more errors": (100, 10, 100, 35),
        "usual errors": (100, 15, 100, 25),
        "few errors": (100, 0, 4, 1),
        "small share": (100, 0, 300, 12),
        "new": (0, 0, 100, 30),
    }
    spans = []
    for name, (usual, usual_errors, count, errors) in services.items():
        spans += steady(name, EARLIER, 5, usual, errors=usual_errors) + steady(name, RECENT, 5, count, errors=errors)
    system.send(spans, AT)

    assert reported(system, "ServiceErrorsRising", "service") == {"first errors", "more errors"}


def test_latency_is_compared_with_the_usual_percentile(system):
    # Requests and milliseconds, earlier and now.
    services = {
        "slow": (101, 200, 101, 600),
        "still fast": (101, 10, 101, 200),
        "always slow": (101, 2000, 101, 3000),
        "rare": (101, 200, 5, 2000),
        "new": (0, 200, 101, 2000),
    }
    spans = []
    for name, (usual, usual_time, count, time) in services.items():
        spans += steady(name, EARLIER, 5, usual, milliseconds=usual_time)
        spans += steady(name, RECENT, 5, count, milliseconds=time)
    system.send(spans, AT)

    assert reported(system, "ServiceSlow", "service") == {"slow"}


@pytest.mark.slow
def test_only_a_steady_service_is_silent_and_only_while_others_run(system):
    night = RECENT - 12 * HOUR
    spans = around_yesterday("daily job", 21) + requests("imported", EARLIER, 101)
    spans += [item for hours in (12, 23, 24, 25) for item in requests("hourly job", RECENT - hours * HOUR, 1300)]
    for name, count in [("down", 21), ("running", 21), ("rare", 4)]:
        spans += around_yesterday(name, count) + requests(name, night, 5) + requests(name, EARLIER, 5)
    system.send(spans, AT)
    assert reported(system, "ServiceSilent", "service") == set()

    system.send(requests("running", RECENT, 1), AT)

    assert reported(system, "ServiceSilent", "service") == {"down"}


@pytest.mark.slow
@pytest.mark.parametrize("key", ["messaging.destination.name", "bullmq.queue.name"])
def test_queue_grows_if_less_than_its_usual_share_is_received(system, key):
    # Sent and received messages of a minute, earlier and now.
    queues = {
        "stopped": (30, 30, 30, 0),
        "behind": (30, 30, 30, 18),
        "drained": (30, 30, 30, 28),
        "batches": (30, 3, 30, 3),
        "untraced receiver": (30, 0, 30, 0),
        "rare": (30, 30, 1, 0),
    }
    spans = []
    for queue, counts in queues.items():
        attributes = {"messaging.system": "kafka", key: queue}
        for minute in range(20):
            at, (sent, received) = RECENT - minute * MINUTE, counts[2:] if minute < 15 else counts[:2]
            messages = requests("web", at, sent, kind=PRODUCER, attributes=attributes)
            spans += messages
            for _, message in messages[:received]:
                spans += requests("worker", at + SECOND, 1, kind=CONSUMER, attributes=attributes, parent=message)
    # The worker also receives more than it sends, but is no queue.
    spans += requests("worker", EARLIER, 20, kind=PRODUCER, attributes={"messaging.destination.name": "results"})
    system.send(spans, AT)

    assert reported(system, "QueueGrowing", "server") == {"stopped", "behind"}


def raising(service, at, count, exception_type, message="", **options):
    spans = requests(service, at, count, errors=count, **options)
    attributes = key_values({"exception.type": exception_type, "exception.message": message})
    for _, own in spans:
        own.events.append(Span.Event(name="exception", attributes=attributes))
    return spans


@pytest.mark.slow
def test_new_exception_counts_once_on_nested_spans(system):
    system.send(requests("web", AT - 2 * HOUR, 100), AT - 2 * HOUR)
    spans = []
    for exception_type, count in (("KeyError", 10), ("OSError", 9)):
        for outer in raising("web", RECENT, count, exception_type):
            spans += [outer, *raising("web", RECENT, 1, exception_type, parent=outer[1], kind=INTERNAL)]
    system.send(spans, RECENT, {"web": "2.0"})

    anyio.run(NewExceptionCounter(system.queries).update, AT)

    assert reported(system, "NewExceptionAfterRelease", "exception_type") == {"KeyError"}


@pytest.mark.slow
def test_new_exception_ends_when_it_pauses_for_longer_than_usual(system):
    system.send(requests("web", AT - 2 * HOUR, 100), AT - 2 * HOUR)
    released_at = AT - 25 * MINUTE
    frequent = [own for minute in range(21) for own in raising("web", released_at + minute * MINUTE, 10, "KeyError")]
    rare = [own for minute in range(0, 21, 2) for own in raising("web", released_at + minute * MINUTE, 1, "OSError")]
    system.send(frequent + rare, released_at, {"web": "2.0"})

    for at, expected in [(AT - 2 * MINUTE, {"KeyError", "OSError"}), (AT, {"OSError"})]:
        anyio.run(NewExceptionCounter(system.queries).update, at)
        assert {own["exception_type"] for own in results_of("NewExceptionAfterRelease", system.queries, at)} == expected


@pytest.mark.slow
def test_new_exception_has_a_readable_type(system):
    system.send(requests("web", AT - 2 * HOUR, 100), AT - 2 * HOUR)
    system.send(raising("web", RECENT, 10, "13", "13 INTERNAL: no product"), RECENT, {"web": "2.0"})

    anyio.run(NewExceptionCounter(system.queries).update, AT)

    assert reported(system, "NewExceptionAfterRelease", "exception_type") == {"INTERNAL"}


@pytest.mark.slow
def test_new_exception_counts_once_in_records_of_nested_spans(system):
    earlier = AT - 2 * HOUR
    system.send(requests("web", earlier, 100), earlier)
    logs = logs_request({"web": [record(at=earlier * MILLISECOND)]})
    store_logs(system.queries.store, logs, tenant=system.queries.tenant, received_at=earlier * MILLISECOND)
    spans, records = [], []
    for exception_type, count in (("KeyError", 10), ("OSError", 9)):
        for outer in requests("web", RECENT, count):
            pair = [outer, *requests("web", RECENT, 1, parent=outer[1], kind=INTERNAL)]
            attributes = {"exception.type": exception_type, "exception.message": "failed"}
            records += [record(span=item, at=RECENT * MILLISECOND, attributes=attributes) for _, item in pair]
            spans += pair
    system.send(spans, RECENT, {"web": "2.0"})
    logs = logs_request({"web": records}, version="2.0")
    store_logs(system.queries.store, logs, tenant=system.queries.tenant, received_at=RECENT * MILLISECOND)

    anyio.run(NewExceptionCounter(system.queries).update, AT)

    assert reported(system, "NewExceptionAfterRelease", "exception_type") == {"KeyError"}


@pytest.mark.slow
def test_muted_error_is_no_new_exception(system):
    system.send(requests("web", AT - 2 * HOUR, 100), AT - 2 * HOUR)
    errors = [("KeyError", "muted"), ("OSError", "muted"), ("OSError", "other")]
    system.send([own for error in errors for own in raising("web", RECENT, 10, *error)], RECENT, {"web": "2.0"})

    async def mute_and_count():
        documents = Documents(system.queries.store.queries, error_states.KIND)
        with system.queries.context(AT) as context:
            parameters = ErrorsParameters.model_validate({}, context={"now": context.reader.now})
            for group in (await error_groups(context, parameters)).groups:
                if group.message == "muted":
                    await mute_error(documents, context, ErrorIdParameters(id=group.id))
        await NewExceptionCounter(system.queries).update(AT)

    anyio.run(mute_and_count)

    assert reported(system, "NewExceptionAfterRelease", "exception_type") == {"OSError"}


@pytest.mark.slow
def test_exception_is_new_if_earlier_versions_did_not_raise_it(system):
    earlier = AT - 2 * HOUR
    spans = requests("web", earlier, 100) + raising("web", earlier, 1, "TimeoutError") + requests("rare", earlier, 5)
    system.send(spans + requests("same", earlier, 100), earlier)
    spans = raising("web", RECENT, 10, "TimeoutError") + raising("web", RECENT, 9, "ValueError")
    for service in ("web", "rare", "same", "first"):
        spans += raising(service, RECENT, 10, "KeyError")
    system.send(spans, RECENT, {"web": "2.0", "rare": "2.0"})
    system.send(requests("rolled-back", earlier - 2 * HOUR, 1), earlier - 2 * HOUR)
    system.send(requests("rolled-back", earlier, 100), earlier, {"rolled-back": "2.0"})
    system.send(raising("rolled-back", RECENT, 10, "KeyError"), RECENT, instance="restarted")

    for minutes, expected in [(0, [{"service": "web", "version": "2.0", "exception_type": "KeyError"}]), (30, [])]:
        anyio.run(NewExceptionCounter(system.queries).update, AT + minutes * MINUTE)
        assert results_of("NewExceptionAfterRelease", system.queries, AT + minutes * MINUTE) == expected


@pytest.mark.slow
def test_exception_is_new_in_production_even_if_staging_raised_it(system):
    earlier = AT - 2 * HOUR
    system.send(requests("web", earlier, 100), earlier, environment="production")
    system.send(raising("web", earlier, 10, "KeyError"), earlier, {"web": "1.9"}, environment="staging")
    system.send(raising("web", RECENT, 10, "KeyError"), RECENT, {"web": "2.0"}, environment="production")

    anyio.run(NewExceptionCounter(system.queries).update, AT)

    labels = {"service": "web", "environment": "production", "version": "2.0", "exception_type": "KeyError"}
    assert results_of("NewExceptionAfterRelease", system.queries, AT) == [labels]


@pytest.mark.slow
def test_logged_exception_is_new_if_earlier_logs_lack_it(system):
    def log(service, at, version, *types):
        records = [record(at=at * MILLISECOND, attributes={"exception.type": name}) for name in types]
        request = logs_request({service: records}, version=version)
        store_logs(system.queries.store, request, tenant=system.queries.tenant, received_at=at * MILLISECOND)

    earlier, services = AT - 2 * HOUR, ("web", "shipped", "silent")
    system.send([own for name in services for own in requests(name, earlier, 100)], earlier)
    system.send([own for name in services for own in requests(name, RECENT, 1)], RECENT, dict.fromkeys(services, "2.0"))
    for service, old, new in [("web", "1.0", "2.0"), ("shipped", None, None)]:
        log(service, earlier, old, "OSError")
        log(service, AT - SECOND, new, *["OSError", "KeyError"] * 10)
    log("silent", AT - SECOND, "2.0", *["KeyError"] * 10)

    anyio.run(NewExceptionCounter(system.queries).update, AT)

    alerts = results_of("NewExceptionAfterRelease", system.queries, AT)
    assert {(own["service"], own["exception_type"]) for own in alerts} == {("web", "KeyError"), ("shipped", "KeyError")}


def points(value_at, attributes, minutes=70):
    """Return a point for each of the last minutes. value_at: returns the value of a minute from 0 to 70."""
    times = {minute: (AT - (70 - minute) * MINUTE) * MILLISECOND for minute in range(70 - minutes, 71)}
    return [number(float(value_at(minute)), attributes, at=at) for minute, at in times.items()]


def cpu(busy, attribute="state"):
    shares = {"user": busy, "idle": 1 - busy}
    series = [points(lambda minute, s=share: 60 * minute * s, {attribute: key}, 10) for key, share in shares.items()]
    return counter("system.cpu.time", *series[0], *series[1], unit="s")


def usage(name, attributes, **states):
    series = [points(lambda _, v=value: v, {"state": state, **attributes}, 1) for state, value in states.items()]
    return counter(name, *(point for own in series for point in own), unit="By", monotonic=False)


def events(name, usual, recent, attributes=None, minutes=70, unit="{event}"):
    """Return a counter of a peer, with events per minute before and in the last five minutes."""
    total = lambda minute: usual * min(minute, 65) + recent * max(minute - 65, 0)  # noqa: E731
    return counter(f"spanhouse.peers.{name}", *points(total, attributes or {}, minutes), unit=unit)


def messages(hop_type, usual, recent, minutes=70):
    return events("messages", usual, recent, {"spanhouse.hop.type": hop_type}, minutes, "{message}")


def received_bytes(usual, recent):
    return events("io", usual, recent, {"network.io.direction": "receive"}, unit="By")


def sizes(earlier, recent, per_minute=10):
    """Return the metrics of messages with 100 bytes on average, and with the given largest sizes."""
    largest = points(lambda minute: recent if minute == 70 else earlier, {})
    return [
        messages("received", per_minute, per_minute),
        received_bytes(100 * per_minute, 100 * per_minute),
        gauge("spanhouse.peers.message.max_size", *largest, unit="By"),
    ]


def neighbours(count):
    return counter("spanhouse.peers.connections", *points(lambda _: count, {}, 2), unit="{connection}", monotonic=False)


def lookups(**recent):
    return [events("dht.lookups", 0, count, {"spanhouse.dht.result": result}, 10) for result, count in recent.items()]


def connections(added):
    series = points(lambda minute: 500 + added * (minute == 70), {"state": "ESTABLISHED"}, 5)
    return counter("system.network.connections", *series, unit="{connections}", monotonic=False)


def responses(per_minute):
    series = [
        HistogramDataPoint(
            time_unix_nano=(AT - (10 - minute) * MINUTE) * MILLISECOND,
            attributes=key_values({"http.response.status_code": status}),
            count=count * minute,
            bucket_counts=[count * minute],
        )
        for status, count in per_minute.items()
        for minute in range(11)
    ]
    return histogram("http.server.request.duration", *series)


@pytest.fixture(scope="module")
def hosts(service):
    memory, disk = "system.memory.usage", "system.filesystem.usage"
    metrics = {
        "calm": [
            cpu(0.75),
            usage(memory, {}, used=50, free=2, cached=48),
            usage(disk, {"mountpoint": "/", "mode": "rw"}, used=85, free=15),
            usage(disk, {"mountpoint": "/snap", "mode": "ro"}, used=100, free=0),
            responses({200: 100, 401: 100}),
        ],
        "busy": [cpu(0.85), usage(memory, {}, used=95, free=2, cached=3), connections(500)],
        "full": [cpu(0.95, "cpu.mode"), usage(disk, {"mountpoint": "/", "mode": "rw"}, used=95, free=5)],
        "mac": [cpu(0.1, "cpu.mode"), usage(memory, {}, used=95, free=1, inactive=40), responses({401: 10})],
        "node": [cpu(0.1, "system.cpu.state")],
        "login": [responses({200: 10, 401: 50, 403: 50})],
        "peer": [messages("sent", 10, 10), messages("received", 60, 200), connections(50)],
        "isolated": [messages("sent", 10, 10), messages("received", 10, 0)],
        "publisher": [messages("sent", 10, 10)],
        "idle": [messages("sent", 10, 0), messages("received", 10, 0)],
        "flooded": [messages("received", 60, 400), connections(150)],
        "started": [messages("received", 400, 400, minutes=8), connections(150)],
        "steady": [neighbours(3), events("connections.opened", 9, 9), events("connections.bad", 1, 0)],
        "lonely": [neighbours(2), received_bytes(10, 1000)],
        "joining": [events("connections.opened", 30, 30, minutes=6), received_bytes(1e6, 4.9e6)],
        "churning": [events("connections.opened", 1, 11), received_bytes(1e6, 5.1e6)],
        "stormed": [events("connections.opened", 1, 101), events("connections.bad", 1, 1)],
        "first bad peer": [events("connections.bad", 1 / 65, 0, minutes=0)],
        "large": sizes(150, 310),
        "not large": sizes(150, 290),
        "often large": sizes(400, 500),
        "few sizes": sizes(150, 500, per_minute=1),
        "dht": [events("dht.puts", 990, 990, minutes=5), *lookups(consistent=21, inconsistent=79)],
        "poisoned": [events("dht.puts", 10, 1010, minutes=5), *lookups(consistent=19, inconsistent=81)],
        "few lookups": lookups(inconsistent=1),
    }
    system = System(
        service, TenantQueries(service.store, fresh_tenant(), QueryConfig(computed_metrics=COMPUTED_METRICS))
    )
    service.store.insert_metrics(system.queries.tenant, metrics_request(metrics).SerializeToString())
    return system


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "jobs"),
    [
        ("HostCpuHigh", {"busy", "full"}),
        ("HostCpuExhausted", {"full"}),
        ("HostMemoryHigh", {"busy"}),
        ("HostDiskSpaceLow", {"full"}),
        ("PeerIsolated", {"isolated"}),
        ("AuthenticationFailures", {"login"}),
        ("PeerTrafficSpike", {"flooded"}),
        ("PeerThroughputSpike", {"churning"}),
        ("PeerConnectionFlood", {"flooded", "stormed"}),
        ("PeerConnectivityLow", {"lonely"}),
        ("PeerConnectionChurn", {"churning", "stormed"}),
        ("PeerConnectedToBadPeer", {"stormed", "first bad peer"}),
        ("PeerMessageLarge", {"large"}),
        ("DhtFlood", {"poisoned"}),
        ("DhtPoisoned", {"poisoned"}),
    ],
)
def test_rules_on_received_metrics(hosts, rule, jobs):
    assert reported(hosts, rule, "job") == jobs


@pytest.mark.slow
def test_large_message_is_described_with_its_size(hosts):
    def query(expression):
        matrix = anyio.run(evaluate_expression, hosts.queries, expression, Steps.at(AT), NOW)
        return list(zip(matrix.labels, matrix.values[:, 0].tolist(), strict=True))

    (labels,) = results_of("PeerMessageLarge", hosts.queries, AT)
    text = RULES["PeerMessageLarge"].annotations["description"]
    assert expand_rule_template(text, labels, 3.1, query=query, now=AT).endswith(" had 310B.")


@pytest.mark.slow
def test_instrumentation_sends_all_metrics_that_rules_for_peers_read(service, system, monkeypatch):
    reader = InMemoryMetricReader()
    provider = MeterProvider([reader], shutdown_on_exit=False)
    peers.Channel("gossip", trust="trust", meter_provider=provider).handler(len)(b"hello")
    connections = peers.ConnectionMetrics(meter_provider=provider)
    later = newcomers.monotonic() + 600  # ids do not count as new right after the start
    monkeypatch.setattr(newcomers, "monotonic", lambda: later)
    for peer in "abcde":  # a network is reported from five new ids on
        connections.opened(peer=peer, address="203.0.113.7", known_bad=True)
    dht = peers.DhtMetrics(meter_provider=provider)
    dht.put()
    dht.lookup(consistent=False)
    service.store.insert_metrics(system.queries.tenant, encode_metrics(reader.get_metrics_data()).SerializeToString())

    async def read_catalogue():
        with system.queries.context(NOW) as context:
            return await Catalogue.read(context)

    expressions = [Expression.parse(rule.expr) for rule in RULES.values() if "spanhouse_peers" in rule.expr]
    names = {name for expression in expressions for name in expression.names if name.startswith("spanhouse_peers")}
    assert len(names) == 9
    assert names <= anyio.run(read_catalogue).parts.keys()
    # Only then does a rule need no query while its metrics do not exist.
    assert all(expression.needs_data for expression in expressions)
