"""The spans of the shop raise an incident with `--fault`, and no incident or finding without it."""

import asyncio
import time

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.instrumentation.endpoints import InstrumentationParameters, list_findings

from tests.alerting.incidents.rule_results import results_of
from tests.alerting.incidents.system import NOW, SECOND, System, firing
from tests.demo.shop_process import shop
from tests.query.service import Service
from tests.support.spans import MILLISECOND, key_values, request

pytestmark = pytest.mark.slow


@pytest.fixture
def system(embedded_stores, tmp_path):
    with embedded_stores.open(tmp_path / "engine") as store:
        yield System(
            Service(store, None, tmp_path),
            TenantQueries(store, "default", QueryConfig(computed_metrics=COMPUTED_METRICS)),
        )


def find_incidents(system, received_spans):
    """Store the spans as if they had begun in the same second, so that the speed of the machine does not matter."""
    spans = []
    for received in received_spans:
        moved = Span.FromString(received.span.SerializeToString())
        moved.start_time_unix_nano = (NOW - 50 * SECOND) * MILLISECOND + moved.start_time_unix_nano % 10**9
        duration = received.span.end_time_unix_nano - received.span.start_time_unix_nano
        moved.end_time_unix_nano = moved.start_time_unix_nano + duration
        spans.append((received.service, moved))
    system.send(spans, NOW)
    results = results_of("ServiceFailing", system.queries, NOW - 30 * SECOND)
    system.correlate(*(firing("ServiceFailing", **labels) for labels in results))
    return system.incidents


def test_fault_raises_one_incident_that_names_the_service(system, sink, tmp_path):
    with shop(tmp_path, sink, "--fault", "payment", "--journeys", "50", "--rate", "20") as process:
        assert process.await_exit() == 0, process.output
        assert "payment fails all its requests" in process.output

    (incident,) = find_incidents(system, sink.spans)

    assert incident.title == "payment fails, and with it checkout"


def test_usual_errors_of_the_shop_raise_no_incident(system, finished_run):
    assert find_incidents(system, finished_run.spans) == []


def test_instrumentation_of_the_shop_has_no_finding(open_shared_store, finished_run, tmp_path):
    export = request({})
    for received in finished_run.spans:
        group = export.resource_spans.add(resource={"attributes": key_values(received.resource)})
        group.scope_spans.add(scope={"name": received.scope}, spans=[received.span])
    later = time.time_ns() // MILLISECOND + 600 * SECOND
    start = min(received.span.start_time_unix_nano for received in finished_run.spans)
    parameters = InstrumentationParameters.model_construct(from_=start, to=later * MILLISECOND)

    with open_shared_store() as store:
        Service(store, None, tmp_path).feed([export], tenant="shop")
        with TenantQueries(store, "shop").context(later) as context:
            answer = asyncio.run(list_findings(context, parameters))

    assert (answer.findings, answer.unsettled_traces) == ([], 0)
    assert answer.traces == len({received.span.trace_id for received in finished_run.spans})
