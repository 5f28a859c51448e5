from spanhouse_alerting.records.alert import Alert

from tests.alerting.routing.timeline import START, Timeline


def alert(name, **labels):
    labels |= {"alertname": name, "severity": "critical"}
    return Alert(labels=labels, state="firing", active_at=START, fired_at=START, incident="i1")


def test_own_incident_label_counts_for_routes_groups_and_silences():
    timeline = Timeline("{routes: [{matchers: ['incident=~OPS-.*'], receiver: on-call, group_by: [incident]}]}")
    timeline.state.apply([alert("A", incident="OPS-1"), alert("B", incident="OPS-2")])
    timeline.silence("incident=OPS-2", "1h")
    assert timeline.run("1m") == ["30s on-call changed +A"]
    (notification,) = timeline.sent
    assert notification.group_labels == {"incident": "OPS-1"}
    assert notification.alerts[0].routed_labels.items() >= {("incident", "OPS-1"), ("spanhouse_incident", "i1")}


def test_alert_with_both_labels_keeps_both():
    forwarded = alert("A", incident="OPS-1", spanhouse_incident="elsewhere")
    assert forwarded.routed_labels == forwarded.labels


def test_escalations_group_by_the_id_of_the_incident():
    timeline = Timeline(escalations=["{receiver: lead}"])
    timeline.state.apply([alert("A", incident="OPS-1"), alert("B", incident="OPS-2"), alert("C")])
    assert timeline.run("20m")[1:] == ["15m lead escalated +A +B", "15m lead escalated +C"]
    assert [item.group_labels for item in timeline.sent[1:]] == [{"spanhouse_incident": "i1"}, {"incident": "i1"}]
