import logging
from dataclasses import replace

import anyio
import pytest
from spanhouse_alerting.notifier.destinations import Destinations
from spanhouse_alerting.notifier.schedule import LONG_QUEUE, MAX_PARALLEL, SLOW_AFTER, Schedule, next_attempt_at
from spanhouse_alerting.notifier.sending import make_attempt, record_attempts, time_limit
from spanhouse_alerting.records.notification import Attempt, Change, Notification
from spanhouse_alerting.records.state import TenantState

from tests.alerting.delivery.recipients import NOW, TEMPLATES, alert, attempt_delivery, destinations, notification


def test_failure_is_retried_reported_once_and_logged_once(server, caplog):
    server.respond = lambda request: (503 if request.path == "/down" else 200, "")
    targets = destinations(fallback="lead", webhook_configs=[{"url": server.url + path} for path in ("/up", "/down")])
    message, seconds, reports = notification(retry_interval=60_000), [], []
    for _ in range(14):
        now = next_attempt_at(message, "webhook[1]")
        seconds.append((now - NOW) // 1000)
        message, *report = attempt_delivery(message, targets, now)
        reports += report
    assert seconds == [0, 1, 6, *range(31, 632, 60)]
    assert (message.outcome, len(message.attempts)) == ("due", 1 + 10)
    [report] = reports
    assert (report.receiver, report.reason, report.created_at) == ("lead", "failure", NOW + 31_000)
    assert report.cause == "webhook[1]: 503 Service Unavailable"
    assert report.alerts[0].annotations["summary"] == "Not delivered: [FIRING:1] ErrorsHigh"
    assert len([line for line in caplog.messages if "cannot deliver" in line]) == 1

    server.respond = lambda request: (200, "")
    [message] = attempt_delivery(message, targets, NOW + 700_000)
    assert (message.outcome, message.finished_at) == ("delivered", NOW + 700_000)
    assert [request.path for request in server.requests].count("/up") == 1
    assert {request.headers["Idempotency-Key"] for request in server.requests} == {"n1"}


def test_permanent_failure_is_reported_at_once_but_not_that_of_a_report(server):
    server.respond = lambda request: (400, "")
    targets = destinations(fallback="team", webhook_configs=[{"url": server.url}])
    message, report = attempt_delivery(notification(), targets)
    assert (message.outcome, message.finished_at) == ("failed", NOW)
    assert attempt_delivery(notification(), targets, NOW + 1)[1].id == report.id != message.id
    assert [item.outcome for item in attempt_delivery(report, targets)] == ["failed"]


@pytest.mark.parametrize(
    ("header", "delay"),
    [("30", 30_000), ("0", 1000), ("9" * 5000, 300_000), ("soon", 1000), ("Fri, 31 Dec 9999 23:59:59 GMT", 300_000)],
    ids=range(5),
)
def test_retry_waits_as_long_as_the_recipient_asks(server, header, delay):
    server.respond = lambda request: (429, "", ("Retry-After", header))
    [result] = attempt_delivery(notification(), destinations(webhook_configs=[{"url": server.url}]))
    assert next_attempt_at(result, "webhook[0]") == NOW + delay


def test_other_integrations_are_retried_after_a_permanent_failure(server):
    server.respond = lambda request: (int(request.path[1:]), "")
    targets = destinations(fallback="lead", webhook_configs=[{"url": f"{server.url}/{code}"} for code in (410, 500)])
    message, _ = attempt_delivery(notification(), targets)
    for _ in range(4):
        message, *_ = attempt_delivery(message, targets)
    assert message.outcome == "due"
    assert sorted(request.path for request in server.requests) == ["/410", *["/500"] * 5]


def test_notification_fails_if_its_receiver_no_longer_exists():
    message, report = attempt_delivery(notification(), Destinations({}, TEMPLATES, "", "lead"))
    assert (message.outcome, message.attempts[0].response) == ("failed", "the receiver 'team' no longer exists")
    assert "no longer exists" in report.cause


def test_receiver_without_entries_discards():
    [message] = attempt_delivery(notification(), destinations(fallback="lead"))
    assert (message.outcome, message.attempts) == ("delivered", ())


@pytest.mark.parametrize(
    ("reason", "states", "sent"),
    [
        ("changed", ["firing", "resolved"], [["firing"]]),
        ("resolved", ["firing", "resolved"], []),
        ("failure", ["resolved"], []),
        ("past", ["resolved"], [["resolved"]]),
    ],
)
def test_integration_without_send_resolved_gets_only_news_of_firing(server, reason, states, sent):
    message = notification(*(alert(state, state=state) for state in states), reason=reason)
    targets = destinations(webhook_configs=[{"url": server.url, "send_resolved": False}])
    assert attempt_delivery(message, targets)[0].outcome == "delivered"
    assert [[item["status"] for item in request.json["alerts"]] for request in server.requests] == sent


def test_removed_entry_is_not_retried(server):
    server.respond = lambda request: (503, "")
    [waiting] = attempt_delivery(notification(), destinations(webhook_configs=[{"url": server.url}]))
    [message] = attempt_delivery(waiting, destinations(log_configs=[{}]))
    assert (message.outcome, len(server.requests)) == ("failed", 1)
    assert {"logged", "the receiver 'team' no longer sends it with this entry"} < {a.response for a in message.attempts}


def test_oldest_notification_of_each_receiver_is_due():
    state = TenantState()
    state.apply(
        [notification(id="a", created_at=NOW + 1), notification(id="z"), notification(id="b", outcome="failed")]
    )
    state.apply([notification(id="c", receiver="lead", created_at=NOW + 2)])
    schedule = Schedule(state[Notification].values(), (), destinations(log_configs=[{}]), NOW + 2)
    assert [delivery.notification.id for delivery in schedule.deliveries] == ["z", "c"]


def deliver_due(server, state, targets, now):
    server.requests.clear()
    while due := Schedule(state[Notification].values(), (), targets, now).deliveries:
        attempt = anyio.run(make_attempt, due[0].notification, due[0].integration, targets, lambda: now)
        state.apply(record_attempts(due[0].notification, [attempt], targets, now, state[Notification].values()))
    return [(request.path, request.headers["Idempotency-Key"]) for request in server.requests]


@pytest.fixture
def webhooks(server, tmp_path):
    """Return a function that creates destinations. Their URLs are in files, so ids do not depend on the port."""

    def webhooks(*paths):
        for path in paths:
            (tmp_path / path[1:]).write_text(server.url + path)
        return destinations(tmp_path, webhook_configs=[{"url_file": path[1:]} for path in paths])

    return webhooks


@pytest.mark.parametrize(
    ("paths", "retried", "outcome"),
    [
        (["/down", "/up"], ["/down"], "delivered"),
        (["/down"], ["/down"], "delivered"),
        (["/new", "/up", "/down"], ["/down", "/new"], "delivered"),
        (["/up", "/corrected"], ["/corrected"], "delivered"),
        (["/corrected"], ["/corrected"], "failed"),
        (["/up"], [], "failed"),
    ],
)
def test_reload_during_retries_neither_repeats_nor_loses_a_notification(server, webhooks, paths, retried, outcome):
    server.respond = lambda request: (503 if request.path == "/down" else 200, "")
    [waiting] = attempt_delivery(notification(), webhooks("/up", "/down"))
    server.respond, server.requests = lambda request: (200, ""), []
    [message] = attempt_delivery(waiting, webhooks(*paths))
    assert sorted(request.path for request in server.requests) == retried
    assert message.outcome == outcome


def test_moved_integration_keeps_the_order_of_its_notifications(server, webhooks):
    state = TenantState()
    state.apply([notification(id="1")])
    server.respond = lambda request: (503 if request.path == "/down" else 200, "")
    deliver_due(server, state, webhooks("/up", "/down"), NOW)
    state.apply([notification(id="2", created_at=NOW + 1)])
    server.respond, targets = lambda request: (200, ""), webhooks("/down", "/up")
    assert deliver_due(server, state, targets, NOW + 1) == [("/up", "2")]
    assert deliver_due(server, state, targets, NOW + 1000) == [("/down", "1"), ("/down", "2")]


def test_attempts_of_an_earlier_version_count_by_their_position(server, webhooks):
    server.respond = lambda request: (503 if request.path == "/down" else 200, "")
    [waiting] = attempt_delivery(notification(), targets := webhooks("/up", "/down"))
    attempts = tuple(replace(attempt, integration_id="") for attempt in waiting.attempts)
    attempt_delivery(replace(waiting, attempts=attempts), targets)
    assert sorted(request.path for request in server.requests) == ["/down", "/down", "/up"]


def test_id_of_an_integration_depends_on_its_address_but_not_on_passwords_or_texts():
    def ids(*entries):
        return destinations(slack_configs=entries).integration_ids["team"]

    first, second = ({"api_url": "http://me:one@127.0.0.1:1/a", "text": text} for text in "12")
    edited = {"api_url": "http://me:two@127.0.0.1:1/a", "http_config": {"bearer_token": "new"}}
    assert ids(first) == ids(edited) != ids(first | {"channel": "#other"})
    assert ids(first, second)["slack[0]"] == ids(second, first)["slack[1]"] != ids(second, first)["slack[0]"]


@pytest.mark.parametrize("status", [401, 403, 404])
def test_wrong_key_or_address_is_reported_at_once_and_retried(server, status):
    server.respond = lambda request: (status, "")
    targets = destinations(fallback="lead", webhook_configs=[{"url": server.url}])
    message, report = attempt_delivery(notification(), targets)
    assert report.cause.startswith(f"webhook[0]: {status}")
    for _ in range(4):
        [message] = attempt_delivery(message, targets)
    server.respond = lambda request: (200, "")
    assert [item.outcome for item in attempt_delivery(message, targets)] == ["delivered"]


def test_each_integration_keeps_the_order_without_holding_up_the_others(server):
    def deliver_all(now):
        return deliver_due(server, state, targets, now)

    entries = [{"url": server.url + "/down"}, {"url": server.url + "/up", "send_resolved": False}]
    targets, state = destinations(webhook_configs=entries), TenantState()
    state.apply([notification(alert(state="resolved"), id="1", reason="resolved", created_at=NOW - 2)])
    state.apply([notification(id="2", created_at=NOW - 1), notification(id="3")])
    server.respond = lambda request: (503 if request.path == "/down" else 200, "")
    assert deliver_all(NOW) == [("/down", "1"), ("/up", "2"), ("/up", "3")]
    assert deliver_all(NOW + 999) == []
    assert deliver_all(NOW + 1000) == [("/down", "1")]
    server.respond = lambda request: (200, "")
    assert deliver_all(NOW + 6000) == [("/down", "1"), ("/down", "2"), ("/down", "3")]
    assert {item.outcome for item in state[Notification].values()} == {"delivered"}


def groups(count):
    state = TenantState()
    state.apply(notification(id=str(n), group_key=str(n), created_at=NOW - count + n) for n in range(count))
    return state


def test_refused_group_does_not_hold_up_the_others(server, webhooks):
    server.respond = lambda request: (500 if request.headers["Idempotency-Key"] == "0" else 200, "")
    assert deliver_due(server, groups(3), webhooks("/a"), NOW) == [("/a", "0"), ("/a", "1"), ("/a", "2")]


def test_rate_limit_pauses_all_groups(server, webhooks):
    server.respond, state = lambda request: (429, "", ("Retry-After", "9")), groups(2)
    assert deliver_due(server, state, webhooks("/a"), NOW) == [("/a", "0")]
    server.respond = lambda request: (200, "")
    assert deliver_due(server, state, webhooks("/a"), NOW + 8999) == []
    assert deliver_due(server, state, webhooks("/a"), NOW + 9000) == [("/a", "1"), ("/a", "0")]


@pytest.mark.parametrize(("status", "reports"), [(401, 1), (400, 3)])
def test_outage_is_reported_once_and_each_lost_notification_too(server, status, reports):
    server.respond, state = lambda request: (status, ""), groups(3)
    deliver_due(server, state, destinations(fallback="lead", webhook_configs=[{"url": server.url}]), NOW)
    assert sum(item.reason == "failure" for item in state[Notification].values()) == reports


def failure(name="log[0]", at=NOW, response="500", **fields):
    return Attempt(integration=name, at=at, is_delivered=False, response=response, **fields)


def test_long_timeout_is_reported_again_only_after_a_success():
    targets, timeout = (
        destinations(fallback="lead", log_configs=[{}]),
        failure(at=NOW + 300_000, response="no response within 300 s"),
    )
    first, _ = record_attempts(notification(outcome="superseded"), [timeout], targets, NOW)
    assert len(record_attempts(notification(id="2"), [timeout], targets, NOW, [first])) == 1
    success = notification(id="3", attempts=(replace(timeout, is_delivered=True),))
    assert len(record_attempts(notification(id="2"), [timeout], targets, NOW, [first, success])) == 2


def test_each_integration_that_gives_up_is_reported():
    targets = destinations(fallback="lead", log_configs=[{}, {}])
    message, first = record_attempts(notification(), [failure(is_permanent=True)], targets, NOW)
    _, second = record_attempts(message, [failure("log[1]", is_permanent=True)], targets, NOW)
    assert (first.id != second.id, second.cause) == (True, "log[0]: 500; log[1]: 500")


def test_retries_do_not_starve_a_new_notification_and_a_long_queue_is_sent_in_parallel():
    waiting = [replace(item, attempts=(failure(),)) for item in groups(LONG_QUEUE)[Notification].values()]
    deliveries = Schedule(
        [*waiting, notification(created_at=NOW - 1)], (), destinations(log_configs=[{}]), NOW + 1000
    ).deliveries
    assert (deliveries[0].notification.id, len(deliveries)) == ("n1", MAX_PARALLEL)


def test_slow_integration_gets_other_groups_and_alerts_in_parallel():
    targets, changes = destinations(log_configs=[{}]), (Change("subject", "alert", "firing", 0, None, 0),)
    waiting = [
        notification(id="first", created_at=0, changes=changes),
        notification(id="same group", created_at=1),
        notification(id="same alert", created_at=2, changes=changes, group_key="moved"),
        *groups(50)[Notification].values(),
    ]
    schedule = Schedule(waiting, (), targets, NOW)
    assert (len(schedule.deliveries), schedule.next_at) == (1, NOW + SLOW_AFTER)
    later = Schedule(waiting, schedule.deliveries, targets, schedule.next_at).deliveries
    assert [delivery.notification.id for delivery in later] == [str(number) for number in range(MAX_PARALLEL - 1)]


@pytest.mark.parametrize(
    ("name", "group_interval", "timeouts", "setting", "seconds"),
    [
        ("webhook[0]", 300_000, 0, 0, 300),
        ("webhook[0]", 1000, 0, 0, 10),
        ("webhook[0]", 1000, 2, 0, 90),
        ("webhook[0]", 86_400_000, 0, 0, 600),
        ("webhook[0]", 300_000, 2, 5000, 5),
        ("webhook[1]", 1000, 2, 5000, 45),
        ("email[0]", 1000, 0, 0, 1800),
        ("email[0]", 1000, 0, 5000, 5),
    ],
)
def test_time_limit_follows_the_settings(monkeypatch, name, group_interval, timeouts, setting, seconds):
    monkeypatch.undo()
    targets = destinations(
        webhook_configs=[{"url_file": "a"}, {"url_file": "b", "timeout": "45s"}],
        email_configs=[{"to": "a@x.test", "from": "b@x.test", "smarthost": "127.0.0.1:1"}],
    )
    timeout = Attempt(integration=name, at=NOW, is_delivered=False, response="no response within 10 s")
    message = notification(retry_interval=group_interval, attempts=(timeout,) * timeouts)
    assert time_limit(message, name, replace(targets, timeout=setting)) == seconds


def test_log_has_one_line_with_title_and_cause(caplog):
    caplog.set_level(logging.INFO)
    alerts = [alert(f"A{index}", annotations={"summary": "two\nlines\x1b"}) for index in range(4)]
    message = notification(*alerts, omitted_alerts=2, title="ledger fails", cause="likely ledger")
    attempt_delivery(message, destinations(log_configs=[{}]))
    attempt_delivery(notification(alert(state="resolved"), reason="resolved"), destinations(log_configs=[{}]))
    listed = " | ".join(f"A{index} (service=ledger): two lines" for index in range(3))
    assert caplog.record_tuples == [
        (
            "spanhouse.alerts",
            logging.WARNING,
            f"[FIRING:6] ledger fails | likely ledger | {listed} | and 3 more",
        ),
        ("spanhouse.alerts", logging.INFO, "[RESOLVED:1] | ErrorsHigh (service=ledger): ledger fails"),
    ]
