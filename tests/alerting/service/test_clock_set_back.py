"""Alerting continues at once after its clock was ahead."""

import pytest
from spanhouse_alerting.analysis.count import CountTotals
from spanhouse_alerting.analysis.runner import Progress
from spanhouse_alerting.evaluation.status import GroupStatus
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.matchers import Matcher
from spanhouse_alerting.records.silence import Silence

from tests.alerting.service.files import write_files
from tests.alerting.service.process import START, Process, messages

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

HOUR, DAY = 3600, 86_400
AHEAD = 5 * HOUR
IS_AHEAD = f"vector(time()) > {START // 1000 + HOUR}"
IS_RIGHT = f"vector(time()) < {START // 1000 + HOUR}"


@pytest.fixture(params=["running", "restarted"])
def set_back(request):
    return lambda process: process.restart() if request.param == "restarted" else None


async def test_alerts_fire_and_resolve_and_incidents_end(store, tmp_path, webhook, set_back, caplog):
    rules = [{"alert": "Ahead", "expr": IS_AHEAD}, {"alert": "Right", "expr": IS_RIGHT}]
    rules.append({"alert": "Pending", "expr": "vector(1)", "for": "2m"})
    process = Process(store, write_files(tmp_path, webhook.url, rules=rules))
    await process.step_at(AHEAD)
    set_back(process)

    await process.step_at(0)
    assert messages(webhook) == [("firing", "Ahead"), ("firing", "Right")]
    assert [status.evaluated_at for status in process.records(GroupStatus)] == [START]
    assert "the clock was set back: the evaluation of rules was 18000 s ahead" in caplog.text

    await process.step_at(60, 120, 420)
    assert messages(webhook)[2:] == [("resolved", "Ahead"), ("firing", "Pending")]
    assert [incident.status for incident in process.records(Incident)].count("resolved") == 1
    assert caplog.text.count("the clock was set back") == 2


async def test_failed_notifications_are_retried_in_their_order(store, tmp_path, webhook, set_back):
    webhook.respond = lambda _: (503, "down")
    rule = {"alert": "Brief", "expr": f"{IS_AHEAD} < {START // 1000 + AHEAD + 1}"}
    process = Process(store, write_files(tmp_path, webhook.url, rules=[rule]))
    await process.step_at(AHEAD, AHEAD + 60, AHEAD + 120)
    set_back(process)
    webhook.requests.clear()
    webhook.respond = lambda _: (200, "")

    await process.step_at(0, 30, 31)

    assert messages(webhook) == [("firing", "Brief"), ("resolved", "Brief")]


async def test_notifications_and_heartbeats_are_repeated(store, tmp_path, webhook):
    rules, heartbeat = [{"alert": "Always", "expr": "vector(1)"}], {"url": f"{webhook.url}/beat", "every": "1m"}
    path = write_files(tmp_path, webhook.url, rules=rules, route={"repeat_interval": "2m"}, heartbeat=heartbeat)
    process = Process(store, path)

    await process.step_at(AHEAD, 0, 120)

    paths = [request.path for request in webhook.requests]
    assert (paths.count("/team"), paths.count("/beat")) == (2, 3)


async def test_alert_of_another_program_expires_after_its_own_period(store, tmp_path, webhook):
    process, at = Process(store, write_files(tmp_path, webhook.url)), START + AHEAD * 1000
    await process.step_at(AHEAD)
    message = ExternalAlert(labels={"alertname": "Sent"}, starts_at=at, ends_at=at + 240_000, received_at=at)
    await process.alerting.write("default", [message])

    await process.step_at(AHEAD, 0, 230)
    assert [alert.state for alert in process.records(Alert)] == ["firing"]
    await process.step_at(240)
    assert messages(webhook) == [("firing", "Sent"), ("resolved", "Sent")]


async def test_analyses_and_counts_continue(store, tmp_path, webhook, set_back):
    slo, count = {"name": "web", "service": "web", "objective": 99}, {"name": "calls", "q": 'service = "web"'}
    process = Process(store, write_files(tmp_path, webhook.url, slos=[slo], counts=[count]))
    await process.step_at(AHEAD)
    set_back(process)

    await process.step_at(0)

    assert [(START < own.next_at <= START + 300_000, own.has_failed) for own in process.records(Progress)] == [
        (True, False)
    ] * 2
    assert [totals.until for totals in process.records(CountTotals)] == [START - 60_000]


@pytest.mark.not_on_cluster("only the embedded engine has an expiry hold")
async def test_silence_survives_the_clean_up_and_applies_again(store, tmp_path, webhook, monkeypatch):
    process = Process(store, write_files(tmp_path, webhook.url))
    silence = Silence(id="a", matchers=(Matcher("team", "=", "web"),), starts_at=START, ends_at=START + HOUR * 1000)
    await process.alerting.write("default", [silence])
    monkeypatch.setattr(store.expiry_hold, "is_active", lambda: True)
    await process.step_at(40 * DAY)
    await process.alerting.journal.clean_up()
    assert process.records(Silence) == []

    await process.step_at(60)

    assert process.records(Silence) == [silence]
