import signal

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Status

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

PROGRAM = """
import logging, os, sys
from opentelemetry import trace
logging.basicConfig(format="%(message)s %(otelTraceID)s", stream=sys.stdout)
with trace.get_tracer("shop").start_as_current_span("sale"):
    logging.warning("sold")
if "child" not in sys.argv:
    import multiprocessing
    child = multiprocessing.get_context("spawn").Process(target=print, args=("from a child",))
    child.start()
    child.join()
"""


def test_spans_have_resource_and_log_records_have_trace_id(tmp_path):
    (tmp_path / "till.py").write_text(PROGRAM)
    with otlp_sink() as sink:
        variables = environment(
            sink,
            SPANHOUSE_OTEL_NODE_ID="rack-7",
            SPANHOUSE_OTEL_REGION="eu-central-1",
            OTEL_RESOURCE_ATTRIBUTES="service.version=1.2,cloud.region=moon",
        )
        process = run(["python", "till.py", "child"], tmp_path, variables)

    (sale,) = sink.spans
    assert process.stdout == f"sold {sale.span.trace_id.hex()}\n"
    assert {
        "service.name": "till",
        "service.version": "1.2",
        "spanhouse.node.id": "rack-7",
        "cloud.region": "moon",
        "telemetry.distro.name": "spanhouse-instrumentation",
    }.items() <= sale.resource.items()
    assert {"host.name", "os.type", "process.pid", "service.instance.id"} <= sale.resource.keys()


def test_metrics_describe_process_but_not_machine(tmp_path):
    with otlp_sink() as sink:
        run(["python", "-c", "pass"], tmp_path, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m"))

    names = {
        metric.name
        for request in sink.metrics
        for resource in request.resource_metrics
        for scope in resource.scope_metrics
        for metric in scope.metrics
    }
    assert {"process.cpu.time", "process.memory.usage", "cpython.gc.collections"} <= names
    assert not {name for name in names if name.startswith(("system.", "process.runtime."))}


@pytest.mark.parametrize("end", ["", "os.kill(os.getpid(), signal.SIGTERM)"])
def test_metrics_and_logs_are_exported_at_exit(tmp_path, end):
    program = f"""
import os, signal
from opentelemetry._logs import LogRecord, get_logger
from spanhouse_instrumentation.measuring import count
count("orders.placed")
get_logger("shop").emit(LogRecord(body="sold"))
{end}"""
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_LOGS_EXPORTER="console", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", "-c", program], tmp_path, variables)

    assert "sold" in process.stdout
    assert "orders.placed" in str(sink.metrics)
    assert process.returncode == (-signal.SIGTERM if end else 0)


def test_child_processes_have_service_name_of_parent(tmp_path):
    (tmp_path / "till.py").write_text(f"if __name__ == '__main__':\n{PROGRAM.replace(chr(10), chr(10) + '    ')}")
    with otlp_sink() as sink:
        process = run(["python", "till.py"], tmp_path, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m"))

    assert "from a child" in process.stdout
    assert process.stderr.count("using the service name till") == 1
    resources = [resource.resource for request in sink.metrics for resource in request.resource_metrics]
    services = {
        pair.value.string_value for entry in resources for pair in entry.attributes if pair.key == "service.name"
    }
    assert services == {"till"}


def test_log_records_are_censored(tmp_path):
    program = (
        "from opentelemetry._logs import LogRecord, get_logger\n"
        "get_logger('shop').emit(LogRecord(body='sold', attributes={'user.id': 'alice', 'item': 'lamp'}))"
    )
    no_exporters = {"OTEL_TRACES_EXPORTER": "none", "OTEL_METRICS_EXPORTER": "none"}
    process = run(["python", "-c", program], tmp_path, environment(None, OTEL_LOGS_EXPORTER="console", **no_exporters))

    assert "lamp" in process.stdout
    assert "alice" not in process.stdout


def test_resource_of_forked_process_is_censored(tmp_path):
    program = """
import os
from opentelemetry._logs import LogRecord, get_logger
os.fork()
get_logger("shop").emit(LogRecord(body="sold"))
"""
    variables = environment(
        OTEL_TRACES_EXPORTER="none",
        OTEL_METRICS_EXPORTER="console",
        OTEL_LOGS_EXPORTER="console",
        SPANHOUSE_OTEL_PRIVACY_RULES="- drop: process.pid",
        SPANHOUSE_OTEL_EXIT_TIMEOUT="1m",
    )
    process = run(["python", "-c", program], tmp_path, variables)

    assert [process.stdout.count(signal) for signal in ('"sold"', '"resource_metrics"')] == [2, 2]
    assert "process.runtime.name" in process.stdout
    assert "process.pid" not in process.stdout


@pytest.mark.parametrize("protocol", ["grpc", "http/protobuf"])
def test_spans_and_metrics_are_censored(tmp_path, protocol):
    program = """
from opentelemetry import trace
from spanhouse_instrumentation.measuring import count
trace.get_tracer("shop").start_span("sale", attributes={"user.id": "alice", "item": "lamp"}).end()
for user in ("alice", "bob"):
    count("orders.placed", **{"user.id": user, "item": "lamp"})
"""
    with otlp_sink() as sink:
        url = sink.grpc_url if protocol == "grpc" else sink.http_url
        variables = environment(
            sink,
            OTEL_EXPORTER_OTLP_PROTOCOL=protocol,
            OTEL_EXPORTER_OTLP_ENDPOINT=url,
            OTEL_RESOURCE_ATTRIBUTES="enduser.id=carol",
            SPANHOUSE_OTEL_EXIT_TIMEOUT="1m",
        )
        run(["python", "-c", program], tmp_path, variables)

    (sale,) = sink.spans
    assert (sale.protocol, sale.attributes) == (protocol, {"item": "lamp"})
    assert "enduser.id" not in sale.resource
    metrics = str(sink.metrics)
    assert metrics.count('name: "orders.placed"') == 1
    assert "as_double: 2" in metrics or "as_int: 2" in metrics
    assert not [name for name in ("alice", "bob", "carol") if name in metrics]


@pytest.mark.parametrize("outcomes", ["true", "false"])
def test_outcome_sampling_keeps_more_errors(tmp_path, outcomes):
    program = """
from opentelemetry import trace
tracer = trace.get_tracer("shop")
for number in range(200):
    with tracer.start_as_current_span("GET /", kind=trace.SpanKind.SERVER) as span:
        if number >= 180:
            span.set_status(trace.StatusCode.ERROR)
"""
    with otlp_sink() as sink:
        variables = environment(
            sink,
            OTEL_TRACES_SAMPLER="spanhouse_adaptive",
            OTEL_TRACES_SAMPLER_ARG="30",
            SPANHOUSE_OTEL_SAMPLING_OUTCOMES=outcomes,
            SPANHOUSE_OTEL_EXIT_TIMEOUT="1m",
        )
        run(["python", "-c", program], tmp_path, variables)

    errors = [entry for entry in sink.spans if entry.span.status.code == Status.STATUS_CODE_ERROR]
    # Twenty requests failed. A high load of the machine reduces sampling by a tenth.
    assert (len(errors) > 10) is (outcomes == "true")
    assert len(sink.spans) < 150
