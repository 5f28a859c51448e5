"""The causes in the timeline of an incident."""

from dataclasses import replace

from spanhouse_alerting.http_api.incidents import _cause_events
from spanhouse_alerting.incidents.incident import Cause, Incident


def test_cause_has_the_time_of_its_estimate_and_the_first_figures_from_traces():
    estimate = Cause(node="db", verdict="likely", basis="latency", text="More time.", is_estimate=True)
    traced = replace(estimate, text="201 ms.", is_estimate=False)
    causes = [estimate, traced, replace(traced, text="150 ms."), replace(estimate, node="disk")]
    incident = Incident(id="a", title="", severity="error", started_at=0, noticed_at=0)

    events = list(_cause_events([(1000 * number, replace(incident, cause=own)) for number, own in enumerate(causes)]))

    assert [event.text for event in events] == ["Likely cause: db. 201 ms.", "Likely cause: disk. More time."]
    assert [int(event.at) for event in events] == [0, 3000]
