import asyncio
import threading

import pytest
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.matchers import Matcher
from spanhouse_alerting.records.silence import Silence

from tests.alerting.http_api.api import MINUTE
from tests.support.loop_work import calls_per_callback

pytestmark = pytest.mark.slow

ALERTS = 600
POST = "/alertmanager/api/v2/alerts"


def silence(api, rack, minutes=60):
    matchers = (Matcher("rack", "=", rack),)
    return Silence(id=rack, matchers=matchers, starts_at=api.now, ends_at=api.now + minutes * MINUTE)


def test_event_loop_does_little_for_each_alert(api):
    headers = {"X-Scope-OrgID": api.tenant}
    body = [{"labels": {"alertname": "FanStopped", "rack": str(rack)}} for rack in range(ALERTS)]
    api.store(*(api.alert("PumpStopped", labels={"rack": str(rack)}, group="plant") for rack in range(ALERTS)))
    api.store(silence(api, "7"))

    def post():
        assert api.client.post(POST, json=body, headers=headers).status_code == 200

    def get(path):
        response = api.client.get(path, headers=headers)
        assert response.status_code == 200
        return response.json()

    listed = get("/prometheus/api/v1/alerts")["data"]["alerts"]
    with calls_per_callback() as reading:
        assert get("/prometheus/api/v1/alerts")["data"]["alerts"] == listed
    with calls_per_callback() as committing:
        post()
        api.step()
        api.advance(MINUTE)
        api.step()
    assert get("/api/v1/notifications")["notifications"]
    paths = [POST, f"{POST}/groups", "/api/v1/alerts", "/api/v1/alerts?at=1000000000", "/api/v1/alerts/summary"]
    paths += [f"/api/v1/incidents/{incident['id']}" for incident in get("/api/v1/incidents")["incidents"]]
    with calls_per_callback() as listing:
        answers = [get(path) for path in paths]

    assert len(listed) == ALERTS
    assert len(answers[0]) >= ALERTS
    assert max(reading + listing) < 15 * ALERTS
    assert max(committing) < 80 * ALERTS  # a commit applies about four records for each posted alert at once


def test_computation_does_not_see_later_changes(api):
    has_begun, may_end = threading.Event(), threading.Event()
    external = ExternalAlert(labels={"alertname": "Late"}, starts_at=api.now, ends_at=api.now + 1, received_at=api.now)
    api.store(api.alert("Early"))

    def count(snapshot):
        has_begun.set()
        assert may_end.wait(60)
        return len(snapshot.state[Alert]), len(snapshot.state[ExternalAlert])

    result = api.client.portal.start_task_soon(api.alerting.compute, api.tenant, count)
    assert has_begun.wait(60)
    api.store(api.alert("Later"), external)
    may_end.set()

    assert result.result() == (1, 0)


def test_cancelled_computation_ends_before_the_next_begins(api):
    has_begun, may_end, events = threading.Event(), threading.Event(), []

    def slow(_):
        has_begun.set()
        may_end.wait(60)
        events.append("slow")

    async def cancel_and_continue():
        first = asyncio.create_task(api.alerting.compute(api.tenant, slow))
        await asyncio.to_thread(has_begun.wait, 60)
        first.cancel()
        with pytest.raises(asyncio.CancelledError):
            await first
        second = asyncio.create_task(api.alerting.compute(api.tenant, lambda _: events.append("next")))
        await asyncio.wait([second], timeout=0.05)
        may_end.set()
        await second

    api.client.portal.call(cancel_and_continue)

    assert events == ["slow", "next"]


def test_snapshots_follow_silences_without_matching_the_others_again(api, monkeypatch):
    def silenced():
        return [alert["silenced_by"] for alert in api.get("/api/v1/alerts")["alerts"]]

    api.store(api.alert("FanStopped", labels={"rack": "1"}), silence(api, "1"), silence(api, "2"))
    assert silenced() == [["1"]]
    tested, accepts = [], Matcher.accepts
    monkeypatch.setattr(Matcher, "accepts", lambda self, value: tested.append(self.value) or accepts(self, value))

    api.store(silence(api, "1", minutes=0), silence(api, "3"))

    assert silenced() == [[]]
    assert tested == ["3"]
