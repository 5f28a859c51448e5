from dataclasses import replace

from spanhouse_alerting.evaluation.transitions import QUIET_PERIOD
from spanhouse_alerting.external_alerts import ExternalAlert, merge_external_alerts
from spanhouse_alerting.records.alert import RESOLVED_RETENTION, Alert
from spanhouse_alerting.records.state import TenantState

SENT = ExternalAlert(labels={"alertname": "Down", "severity": "page"}, starts_at=1000, ends_at=9000, received_at=2000)


def merge(state, now, *records):
    """Run one round after some records have arrived, and check that a second one changes nothing."""
    state.apply(records)
    state.remove_expired(now)
    changes = merge_external_alerts(state, now)
    state.apply(changes)
    assert merge_external_alerts(state, now) == []
    return changes


def test_sent_alert_fires_since_its_start():
    (alert,) = merge(TenantState(), 3000, SENT)

    assert (alert.state, alert.fired_at, alert.severity, alert.ends_at) == ("firing", 1000, "critical", 9000)


def test_repetition_extends_the_alert_and_keeps_its_incident():
    state = TenantState()
    (alert,) = merge(state, 3000, SENT)

    (extended,) = merge(
        state, 8000, replace(alert, incident="a"), replace(SENT, ends_at=20_000, annotations={"b": "c"})
    )

    assert extended == replace(alert, incident="a", ends_at=20_000, annotations={"b": "c"})


def test_sender_resolves_its_alert():
    state = TenantState()
    merge(state, 3000, SENT)

    (alert,) = merge(state, 5000, replace(SENT, ends_at=4000, received_at=4100))

    assert (alert.state, alert.resolved_at, alert.resolution) == ("resolved", 4000, "recovered")
    assert merge(state, 6000, replace(SENT, ends_at=4000, received_at=6000)) == []
    assert merge(state, 4000 + RESOLVED_RETENTION) == []


def test_alert_of_silent_sender_expires_and_fires_anew_when_it_returns():
    state = TenantState()
    merge(state, 3000, SENT)

    (expired,) = merge(state, 9500)
    (again,) = merge(state, 12_500, replace(SENT, ends_at=20_000, received_at=12_000))

    assert (expired.resolved_at, expired.resolution) == (9000, "expired")
    assert (again.state, again.fired_at, again.resolution) == ("firing", 12_000, None)


def test_alert_that_ended_between_two_rounds_is_not_lost():
    (alert,) = merge(TenantState(), 5000, replace(SENT, ends_at=4000, received_at=4100))

    assert (alert.state, alert.fired_at, alert.resolved_at) == ("resolved", 1000, 4000)


def test_alert_expires_even_if_there_was_no_leader_while_its_message_was_kept():
    state = TenantState()
    merge(state, 3000, SENT)

    (alert,) = merge(state, 9000 + RESOLVED_RETENTION)

    assert (alert.state, alert.resolved_at) == ("resolved", 9000)


def test_active_alert_of_a_rule_is_not_changed():
    own = Alert(labels=SENT.labels, state="pending", active_at=500, group="api;hosts")

    assert merge(TenantState(), 3000, own, SENT) == []


def test_alert_flaps_after_four_episodes_until_it_is_quiet():
    state = TenantState()

    for end in (10_000, 20_000, 30_000, 40_000):
        (alert,) = merge(state, end, replace(SENT, starts_at=end - 5000, ends_at=end, received_at=end))
    (quiet,) = merge(state, 40_000 + QUIET_PERIOD)

    assert (alert.is_flapping, quiet.is_flapping) == (True, False)


def test_alert_of_a_monitor_outlasts_an_outage_of_spanhouse():
    state, restart, own = TenantState(), 4 * 86_400_000, replace(SENT, source="nodes")
    (first,) = merge(state, 3000, own)

    (waiting,) = merge(state, restart)
    assert (waiting.state, waiting.fired_at) == ("firing", first.fired_at)
    assert waiting.ends_at > restart

    (ended,) = merge(state, restart + 420_000, own.resolved(restart + 420_000, "host removed"))
    assert (ended.resolved_at, ended.resolution) == (restart + 420_000, "host removed")


def test_alert_of_another_program_expires_during_an_outage():
    state = TenantState()
    merge(state, 3000, SENT)

    (alert,) = merge(state, 1_800_000)

    assert (alert.resolved_at, alert.resolution) == (9000, "expired")
