"""Past alerts and the histograms for upstream go with the data that they describe."""

import anyio
import pytest
from spanhouse_alerting.commits.journal import Journal
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_monitors.upstream.ledger import Ledger, Revision
from spanhouse_runtime.units import DAY_MS, unix_milliseconds

from tests.server.deletion.personal_data import MARKER, read_rows, rows_with

pytestmark = pytest.mark.slow


def alert(name, user, resolved_at=None):
    labels, state = {"alertname": name, "user_email": user}, "resolved" if resolved_at else "firing"
    return Alert(labels=labels, state=state, active_at=1, fired_at=1, resolved_at=resolved_at)


@pytest.mark.parametrize(
    ("where", "remaining"),
    [
        (MARKER, {"Other", "Firing"}),
        (f'user.email = "{MARKER}"', {"Other", "Firing"}),
        (f'user.name = "{MARKER}"', {"Past", "Other", "Firing"}),
        (None, {"Firing"}),
    ],
)
def test_past_alerts_go_with_their_labels_and_firing_ones_stay(tenant, where, remaining, caplog):
    now = unix_milliseconds()
    yesterday, firing = now - DAY_MS, alert("Firing", MARKER)
    received = ExternalAlert(labels={"user_email": MARKER}, starts_at=1, ends_at=yesterday, received_at=yesterday)
    journal = Journal(tenant.store, [Alert, ExternalAlert], is_only_process=True)
    assert anyio.run(journal.try_to_lead)
    for resolved_at in (None, yesterday):
        alerts = [alert("Past", MARKER, resolved_at), alert("Other", "other", resolved_at), firing]
        anyio.run(journal.commit, {tenant.name: alerts})
    anyio.run(journal.write, tenant.name, [received])

    tenant.send("/deletions", {"where": where} if where else {"tenant": tenant.name})

    history = anyio.run(lambda: journal.history(tenant.name, Alert, 0, now + DAY_MS, limit=100))
    assert {record.name for _, record in history} == remaining
    rows = rows_with(rows_with(read_rows(tenant.store), tenant.name), MARKER)
    assert ("alert_acts" in rows, "Past" in str(rows)) == ("Past" in remaining,) * 2
    anyio.run(journal.refresh)
    assert list(journal.states[tenant.name][Alert].values()) == [firing]
    assert "cannot read a stored record" not in caplog.text


def test_past_acknowledgements_go_with_their_tenant_and_a_renewed_one_stays(tenant):
    now = unix_milliseconds()
    journal = Journal(tenant.store, [Acknowledgement], is_only_process=True)
    assert anyio.run(journal.try_to_lead)
    renewed = Acknowledgement(target="renewed", by="ops", at=now, until=now + DAY_MS)
    anyio.run(journal.commit, {tenant.name: [Acknowledgement(target="renewed", by="ops", at=1, until=now - DAY_MS)]})
    past = Acknowledgement(target="past", by=MARKER, at=1, until=now - DAY_MS)
    anyio.run(journal.write, tenant.name, [renewed, past])

    tenant.send("/deletions", {"tenant": tenant.name})

    rows = rows_with(read_rows(tenant.store), tenant.name)
    assert (MARKER in str(rows), str(renewed.until) in str(rows["alert_acts"])) == (False, True)


def test_past_alerts_go_with_their_service(tenant):
    now = unix_milliseconds()
    labels = {"Gone": {"service": "café"}, "GoneToo": {"service_name": "café"}, "Longer": {"service": "café-2"}}
    labels["Team"] = {"team": "café", "peer_service": "café"}
    alerts = [
        Alert(labels={"alertname": name, **own}, state="resolved", active_at=1, fired_at=1, resolved_at=now - DAY_MS)
        for name, own in labels.items()
    ]
    journal = Journal(tenant.store, [Alert], is_only_process=True)
    assert anyio.run(journal.try_to_lead)
    anyio.run(journal.commit, {tenant.name: alerts})

    tenant.send("/deletions", {"service": "café"})

    history = anyio.run(lambda: journal.history(tenant.name, Alert, 0, now + DAY_MS, limit=100))
    assert {record.name for _, record in history} == {"Longer", "Team"}


def test_histograms_for_upstream_go_with_their_service_unless_they_are_needed(tenant):
    ledger, now = Ledger(tenant.store.queries, tenant.name), unix_milliseconds()
    head = anyio.run(ledger.read_head)
    head.checked = now
    for days, body in ((3, b"cart"), (4, b"web"), (1, b"cart, may be corrected"), (5, b"cart, not sent")):
        anyio.run(ledger.append, head, [Revision("services", now - days * DAY_MS, 0, 1, {}, body)])
    anyio.run(ledger.accept, 3)

    tenant.send("/deletions", {"service": "cart"})

    bodies = [anyio.run(ledger.read_body, batch) for batch in (1, 2, 3, 4)]
    assert bodies == [b"", b"web", b"cart, may be corrected", b"cart, not sent"]


def test_histograms_for_upstream_go_with_their_tenant(tenant):
    ledger = Ledger(tenant.store.queries, tenant.name)
    revision = Revision("spans", unix_milliseconds(), 0, 1, {}, b"cart")
    anyio.run(ledger.append, anyio.run(ledger.read_head), [revision])

    tenant.send("/deletions", {"tenant": tenant.name})

    anyio.run(ledger.append, anyio.run(ledger.read_head), [revision])
    assert [anyio.run(ledger.read_body, batch) for batch in (1, 2)] == [b"", b"cart"]
