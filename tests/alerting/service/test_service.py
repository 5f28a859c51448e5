"""From rules to webhooks, on a real store and with a clock that the tests advance."""

import logging
from collections import Counter

import pytest
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Notification

from tests.alerting.service.files import write_files
from tests.alerting.service.process import START, Process, messages
from tests.support.logs import logs_request, record, store_logs

pytestmark = pytest.mark.anyio

MINUTE = 60_000
ALWAYS = {"alert": "Always", "expr": "vector(1)"}


@pytest.mark.slow
async def test_receiver_is_told_when_an_alert_fires_and_resolves(store, tmp_path, webhook):
    rule = {"alert": "Early", "expr": f"vector(time() >= bool {START // 1000 + 90}) == 0"}
    process = Process(store, write_files(tmp_path, webhook.url, rules=[rule]))
    await process.step_at(0, 60, 120, 180, 240)
    assert messages(webhook) == [("firing", "Early"), ("resolved", "Early")]
    labels = {"receiver": "team", "outcome": "delivered"}
    assert process.registry.get_sample_value("spanhouse_notification_attempts_total", labels) == 2


@pytest.mark.slow
async def test_pending_alert_fires_at_the_same_instant_after_a_gap(store, tmp_path, webhook):
    process = Process(store, write_files(tmp_path, webhook.url, rules=[ALWAYS | {"for": "15m"}]))
    await process.step_at(0)
    (pending,) = process.records(Alert)
    await process.step_at(420)
    process.restart()
    await process.step_at(1020)
    assert [alert.fired_at for alert in process.records(Alert)] == [pending.active_at + 15 * MINUTE]
    assert messages(webhook) == [("firing", "Always")]


@pytest.mark.slow
async def test_history_has_all_episodes_of_a_gap(store, tmp_path, webhook):
    rule = {"alert": "Periodic", "expr": f"vector((time() - {START // 1000}) % 180) > 60", "for": "1m"}
    process = Process(store, write_files(tmp_path, webhook.url, rules=[rule], query_offset="1s"))
    await process.step_at(60)
    process.restart()
    await process.step_at(480)

    async def state_at(minute):
        at = START + minute * MINUTE
        return [alert.state for _, alert in await process.alerting.journal.history("default", Alert, at, at, limit=9)]

    assert [await state_at(minute) for minute in (1, 2, 3, 6)] == [[], ["pending"], ["firing"], ["firing"]]
    versions = await process.alerting.journal.history("default", Alert, START, process.now, limit=99)
    states = ["pending", "firing", "resolved"] * 2 + ["pending"]
    assert [((at - START) / MINUTE, alert.state) for at, alert in versions] == list(enumerate(states, 2))


@pytest.mark.slow
async def test_restart_and_reload_repeat_no_notification(store, tmp_path, webhook, caplog):
    caplog.set_level(logging.INFO, "spanhouse")
    rules = [ALWAYS | {"labels": {"number": str(number)}} for number in range(500)]
    process = Process(store, write_files(tmp_path, webhook.url, rules=rules))
    await process.step_at(0)
    process.restart()
    await process.step_at(60)
    write_files(tmp_path, webhook.url, rules=rules[::-1], route={"routes": [{"matchers": ["a=b"]}]})
    await process.step_at(120, 180)
    assert "reloaded alerting_file" in caplog.messages
    assert Counter(alert.state for alert in process.records(Alert)) == {"firing": 500}
    assert messages(webhook) == [("firing", "Always")]


@pytest.mark.slow
async def test_failing_webhook_is_reported_and_gets_the_notification_once_it_recovers(store, tmp_path, webhook):
    webhook.respond = lambda request: (503, "down") if request.path == "/team" else (200, "")
    process = Process(store, write_files(tmp_path, webhook.url, rules=[ALWAYS], fallback="backup"))
    await process.step_at(0, 1, 6, 31, 32)
    assert (len(messages(webhook)), len(messages(webhook, "/backup"))) == (4, 1)

    await process.step_at(300)
    process.restart()
    webhook.respond = lambda request: (200, "")
    webhook.requests.clear()
    await process.step_at(600, 660, 720)
    assert (messages(webhook), messages(webhook, "/backup")) == ([("firing", "Always")], [])
    assert {notification.outcome for notification in process.records(Notification)} == {"delivered"}


@pytest.mark.slow
async def test_fallback_is_told_of_a_gap_of_more_than_an_hour(store, tmp_path, webhook):
    process = Process(store, write_files(tmp_path, webhook.url, fallback="backup"))
    await process.step_at(0, 3600)
    process.restart()
    await process.step_at(4 * 3600, 4 * 3600 + 1)
    assert messages(webhook, "/backup") == [("resolved", "SpanhouseAlertingGap")]


async def test_fallback_is_told_when_the_store_fails_and_recovers(store, tmp_path, webhook):
    heartbeat = {"url": f"{webhook.url}/heartbeat", "every": "1m"}
    process = Process(store, write_files(tmp_path, webhook.url, fallback="backup", heartbeat=heartbeat))
    await process.step_at(0, 30)
    assert [request.path for request in webhook.requests] == ["/heartbeat"]

    store.command("RENAME TABLE leases TO hidden_leases")
    try:
        await process.step_at(600, 660)
        assert "leases" in process.alerting.status().store_error
        await process.step_at(720, 780)
    finally:
        store.command("RENAME TABLE hidden_leases TO leases")
    await process.step_at(840)
    assert [request.path for request in webhook.requests] == ["/heartbeat", "/backup", "/backup", "/heartbeat"]
    assert messages(webhook, "/backup") == [(status, "SpanhouseAlertingDown") for status in ("firing", "resolved")]


async def test_alertmanagers_get_alerts_instead_of_receivers(store, tmp_path, webhook):
    process = Process(store, write_files(tmp_path, webhook.url, rules=[ALWAYS], alertmanagers=[webhook.url]))
    await process.step_at(0, 30, 60)
    assert [(request.path, len(request.json)) for request in webhook.requests] == [("/api/v2/alerts", 1)] * 2

    webhook.respond = lambda request: (503, "down")
    await process.step_at(120)
    assert list(process.alerting.failing_requests("default")) == ["alertmanagers[0]"]


@pytest.mark.slow
async def test_alerts_of_a_tenant_do_not_reach_the_receivers_of_another(store, tmp_path, webhook, caplog):
    process = Process(store, write_files(tmp_path, webhook.url))
    await process.step_at(0)
    alert = ExternalAlert(labels={"alertname": "Foreign"}, starts_at=START, ends_at=START + 10**6, received_at=START)
    await process.alerting.write("shop", [alert])
    await process.step_at(1, 60)
    assert [item.receiver for item in process.alerting.state("shop")[Notification].values()] == ["log"]
    assert (webhook.requests, process.records(Alert)) == ([], [])
    assert "incident: " in caplog.text


@pytest.mark.slow
async def test_tenant_that_sends_only_logs_gets_a_worker(store, tmp_path, webhook):
    process = Process(store, write_files(tmp_path, webhook.url))
    await process.step_at(0)
    store_logs(store, logs_request({"cron": [record()]}), tenant="only-logs")
    await process.step_at(1)
    assert "only-logs" in process.alerting._term.workers


@pytest.mark.slow
async def test_notifications_of_two_tenants_differ_in_id_and_link(store, tmp_path, webhook):
    shop = {"rule_files": ["rules.yaml"], "config_file": "alertmanager.yml", "builtin_rules": False}
    path = write_files(tmp_path, webhook.url, rules=[ALWAYS], external_url="http://127.0.0.1:1", tenants={"shop": shop})
    await Process(store, path).step_at(0)
    links = {request.json.get("tenant"): request.json["alerts"][0]["generatorURL"] for request in webhook.requests}
    link = "http://127.0.0.1:1/rules?search=Always"
    assert links == {None: link, "shop": f"{link}&tenant=shop"}
    assert len({request.headers["Idempotency-Key"] for request in webhook.requests}) == 2


@pytest.mark.slow
async def test_alertmanagers_get_the_same_labels_after_incidents_merge(store, tmp_path, webhook):
    conditions = ["vector(1)"] * 4 + [f"vector(time()) > {START // 1000 + 30}"]
    rules = [ALWAYS | {"expr": expr, "labels": {"service": f"s{index}"}} for index, expr in enumerate(conditions)]
    process = Process(store, write_files(tmp_path, webhook.url, rules=rules, alertmanagers=[webhook.url]))
    await process.step_at(0)
    process.restart()
    await process.step_at(120)
    before, after = ({tuple(sorted(alert["labels"].items())) for alert in request.json} for request in webhook.requests)
    assert len({dict(labels)["incident"] for labels in before}) == 4
    assert len({alert.incident for alert in process.records(Alert)}) == 1
    assert before < after
