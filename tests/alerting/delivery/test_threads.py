"""Later notifications of a group as replies to its first message in Slack, or as changes of it."""

import json

import anyio
import pytest
from spanhouse_alerting.notifier.sending import find_thread, make_attempt, record_attempts
from spanhouse_alerting.records.notification import ALL_RESOLVED, FIRST_NOTIFICATION, REPETITION
from spanhouse_runtime.units import DAY_MS

from tests.alerting.delivery.recipients import NOW, alert, destinations, notification

pytestmark = pytest.mark.slow


@pytest.fixture
def notify(server):
    """Return a function that delivers a notification, after those of its earlier calls."""
    server.respond = lambda _: (200, json.dumps({"ok": True, "channel": "C1", "ts": f"{len(server.requests)}.0"}))
    entry = {"app_token": "xoxb-1", "app_url": f"{server.url}/chat.postMessage", "channel": "ops"}
    finished = []

    def notify(reason, *alerts, options=("post_updates_to_thread",), at=NOW, **fields):
        targets = destinations(slack_configs=[entry | dict.fromkeys(("send_resolved", *options), True)])
        message = notification(*alerts, alertmanager_reason=reason, created_at=at, **fields)
        stored = [other for other in finished if other.expires_at > at]
        thread = find_thread(message, targets.id_of("team", "slack[0]"), stored)
        attempt = anyio.run(lambda: make_attempt(message, "slack[0]", targets, lambda: at, thread=thread))
        assert attempt.is_delivered
        finished.extend(record_attempts(message, [attempt], targets, at))

    return notify


def test_later_notifications_of_a_group_reply_to_its_first_message(server, notify):
    notify(FIRST_NOTIFICATION)
    notify(FIRST_NOTIFICATION, group_key="other")
    notify(REPETITION, at=NOW + DAY_MS)
    notify(ALL_RESOLVED, alert(state="resolved"), at=NOW + 2 * DAY_MS)
    notify(FIRST_NOTIFICATION, at=NOW + 3 * DAY_MS)

    posts = [(request.json["channel"], request.json.get("thread_ts")) for request in server.requests]
    assert posts == [("ops", None), ("ops", None), ("C1", "1.0"), ("C1", "1.0"), ("ops", None)]


def test_new_outage_does_not_continue_an_old_thread(server, notify):
    notify(FIRST_NOTIFICATION)
    notify(REPETITION, alert(fired_at=NOW + DAY_MS), at=NOW + 2 * DAY_MS)

    assert "thread_ts" not in server.requests[1].json


def test_first_message_is_changed_before_the_reply(server, notify):
    for reason in (FIRST_NOTIFICATION, REPETITION):
        notify(reason, options=("update_message", "post_updates_to_thread"))

    calls = [(request.path, request.json.get("ts"), request.json.get("thread_ts")) for request in server.requests[1:]]
    assert calls == [("/chat.update", "1.0", None), ("/chat.postMessage", None, "1.0")]


def test_deleted_message_is_replaced_by_a_new_one(server, notify):
    accept, refusal = server.respond, json.dumps({"ok": False, "error": "message_not_found"})
    server.respond = lambda request: (200, refusal) if request.json.get("ts") == "1.0" else accept(request)

    for number, reason in enumerate((FIRST_NOTIFICATION, REPETITION, REPETITION)):
        notify(reason, options=("update_message",), at=NOW + number)

    assert [request.json.get("ts") for request in server.requests] == [None, "1.0", None, "3.0"]
