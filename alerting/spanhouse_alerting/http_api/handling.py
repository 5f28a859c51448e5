"""Whether users have acknowledged or silenced incidents."""

from spanhouse_alerting.http_api.answers import AcknowledgementAnswer, SilencedAnswer
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.routing.silence_index import SilenceIndex
from spanhouse_alerting.snapshots import Snapshot


def find_acknowledged(snapshot: Snapshot, incident: Incident) -> AcknowledgementAnswer | None:
    acknowledgement = snapshot.state[Acknowledgement].get(incident.id)
    if acknowledgement is None or acknowledgement.until <= snapshot.now:
        return None
    return AcknowledgementAnswer.model_validate(acknowledgement)


def find_silenced(snapshot: Snapshot, incident: Incident) -> SilencedAnswer | None:
    """Return the silences of an open incident if they cover all firing alerts. While none fires, all alerts count."""
    state, router = snapshot.state, snapshot.router
    index = SilenceIndex.at(state, snapshot.now)
    if incident.ended_at is not None or not index.active:
        return None
    alerts = [alert for key in incident.alerts if (alert := state[Alert].get(key)) and alert.incident == incident.id]
    silences: dict[str, None] = {}
    ends = []
    for alert in [alert for alert in alerts if alert.state == "firing"] or alerts:
        if not (ids := router.find_mutes(alert, state, snapshot.now)[0]):
            return None
        silences |= dict.fromkeys(ids)
        ends.append(max(state[Silence][silence_id].ends_at for silence_id in ids))
    return SilencedAnswer(silences=list(silences), until=min(ends)) if ends else None
