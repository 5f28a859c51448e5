"""Rules do not get in the way of users' queries, of Spanhouse's own traces, or of a shutdown."""

import asyncio
import threading

import anyio
import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from prometheus_client import CollectorRegistry
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_alerting.leader.term import _ACTIVE_TENANTS
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_query.store_access import reader
from spanhouse_storage.leases import lease as leases

from tests.alerting.clock import NOON
from tests.alerting.service.files import write_files
from tests.support.polling import MAX_SECONDS
from tests.support.statements import record_statements

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

RULES = [{"alert": name, "expr": "isolated > 0"} for name in ("First", "Second")]


@pytest.fixture
async def create_alerting(store, tmp_path, webhook):
    await store_series(store, "default", [({"__name__": "isolated"}, NOON - 60_000, 1.0)])
    configuration = Configuration(write_files(tmp_path, webhook.url, rules=RULES))

    def create(**options):
        options = AlertingOptions(configuration=configuration, clock=lambda: NOON, monotonic=lambda: 0.0, **options)
        return Alerting(store, options, CollectorRegistry())

    return create


def alert_names(alerting):
    return sorted(alert.name for alert in alerting.state("default")[Alert].values())


async def test_rules_on_a_server_do_not_use_the_clients_of_users(create_alerting, store, monkeypatch):
    monkeypatch.setattr(leases, "MAX_CLOCK_OFFSET", 10**9)  # ClickHouse has the real time
    alerting = create_alerting(is_only_process=False)
    statements = record_statements(store.queries, monkeypatch)

    await alerting.step()

    assert alert_names(alerting) == ["First", "Second"]
    assert statements == [_ACTIVE_TENANTS], "\n\n".join(statements)


async def test_queries_of_rules_are_not_traced(create_alerting, store, monkeypatch):
    exporter, provider = InMemorySpanExporter(), TracerProvider(shutdown_on_exit=False)
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(reader, "tracer", provider.get_tracer("spanhouse_query"))
    alerting = create_alerting()

    await alerting.step()
    await reader.Reader(store, "default", 0).rows("SELECT 1")

    assert alert_names(alerting) == ["First", "Second"]
    assert [span.attributes["db.query.text"] for span in exporter.get_finished_spans()] == ["SELECT 1"]


async def test_stop_does_not_wait_for_a_slow_rule(create_alerting, monkeypatch):
    has_begun, may_end, evaluate, names = threading.Event(), threading.Event(), Job.evaluate, []

    def evaluate_slowly(job, *arguments):
        names.append(job.rule.definition.name)
        has_begun.set()
        may_end.wait()
        return evaluate(job, *arguments)

    monkeypatch.setattr(Job, "evaluate", evaluate_slowly)
    alerting = create_alerting()
    await alerting.start()
    try:
        assert await asyncio.to_thread(has_begun.wait, MAX_SECONDS)
        with anyio.fail_after(MAX_SECONDS):
            await alerting.stop(0.01)
        await anyio.wait_all_tasks_blocked()
    finally:
        may_end.set()
        await alerting._stopping

    assert (names, alert_names(alerting)) == (["First"], [])
