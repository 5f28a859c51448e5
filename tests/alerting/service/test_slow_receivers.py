"""A recipient that does not respond, with the background tasks and the real clock."""

import asyncio
import json
import threading
from contextlib import asynccontextmanager

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting import notices
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.leader import outbox
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.runtime import AlertingOptions, Runtime
from spanhouse_alerting.service import Alerting

from tests.alerting.service.files import write_files
from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.anyio


@pytest.fixture
def may_respond(webhook):
    event = threading.Event()
    webhook.respond = lambda request: (request.path == "/fast" or event.wait(MAX_SECONDS)) and (200, "")
    yield event
    event.set()


@pytest.fixture
def options(tmp_path, webhook):
    path = write_files(tmp_path, webhook.url, fallback="backup")
    routing = json.loads((tmp_path / "alertmanager.yml").read_text())
    routing["receivers"][0]["webhook_configs"].append({"url": f"{webhook.url}/fast"})
    (tmp_path / "alertmanager.yml").write_text(json.dumps(routing))
    return AlertingOptions(configuration=Configuration(path))


@asynccontextmanager
async def firing(store, options, names):
    alerting, now = Alerting(store, options, CollectorRegistry()), options.clock()
    await alerting.start()
    try:
        times = {"starts_at": now, "ends_at": now + 10**7, "received_at": now}
        await alerting.write("default", [ExternalAlert(labels={"alertname": name}, **times) for name in names])
        yield alerting
    finally:
        await alerting.stop(MAX_SECONDS)


async def until(condition):
    while not condition():
        await asyncio.sleep(0.02)


def progress(alerting):
    return [(item.outcome, len(item.attempts)) for item in alerting.state("default")[Notification].values()]


@pytest.mark.slow
async def test_slow_webhook_delays_nothing_else_and_a_shutdown_waits_for_it(store, options, webhook, may_respond):
    async with firing(store, options, "ABC") as alerting:
        await until(lambda: progress(alerting) == [("due", 1)] * 3 and len(webhook.requests) == 6)
        asyncio.get_running_loop().call_later(2.2, may_respond.set)  # after a renewal of the lease

    assert (progress(alerting), len(webhook.requests)) == ([("delivered", 2)] * 3, 6)


async def test_request_ends_with_the_lease_and_only_it_is_repeated(
    store, options, webhook, may_respond, monkeypatch, caplog
):
    monkeypatch.setattr(outbox, "_MAX_PAUSE_SECONDS", 0.05)
    async with firing(store, options, "A") as alerting:
        await until(lambda: progress(alerting) == [("due", 1)] and len(webhook.requests) == 2)
        with monkeypatch.context() as patch:
            patch.setattr(Runtime, "sending_seconds", 0)
            await until(lambda: "stopped sending" in caplog.text)
        may_respond.set()
        await until(lambda: progress(alerting) == [("delivered", 2)])

    assert sorted(request.path for request in webhook.requests) == ["/fast", "/team", "/team"]


async def test_notices_to_a_slow_fallback_keep_their_order(options, webhook, may_respond, monkeypatch):
    monkeypatch.setattr(notices, "_OUTAGE_DELAY", 0)
    outage = notices.Outage(options, "Down")
    outage.record_problem("the store fails")
    outage.send_notices()
    await until(lambda: webhook.requests)
    outage.record_success()
    may_respond.set()
    await until(lambda: outage.send_notices() or not outage.tasks)

    assert [request.json["status"] for request in webhook.requests] == ["firing", "resolved"]
