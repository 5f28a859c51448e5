"""Incidents, their causes, and the nodes of the service map that alerts are about."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import ClassVar, Literal

from spanhouse_query.interface.explanations import AttributeDifference, Evidence, SummaryLine, select_reasons
from spanhouse_query.interface.metric_sources import AGENT_JOB

from spanhouse_alerting.host_metrics import HOST_ALERTS, name_host
from spanhouse_alerting.records.alert import RESOLVED_RETENTION, SEVERITIES, Labels, Resolution, Severity
from spanhouse_alerting.records.record import Record

type Basis = Literal["failures", "latency", "path", "usage", "alerts"]
type Verdict = Literal["likely", "unclear"]
type FailureType = Literal["timed out", "failed"]
type NoteType = Literal["merged", "split", "analysis"]

CAUSE_WAIT = 5000
"""How long a due notification waits for the call graph and the cause, after its incident was opened or revised."""
END_DELAY = 5 * 60_000
_MAX_UNLISTED = 30_000
_RECENT = 5 * 60_000


def nodes_of(labels: Labels) -> tuple[str, ...]:
    """Return the names of the services, databases, queues or hosts that an alert is about.

    `job` is `namespace/name`. An instance counts only if no service is named, because ids such as `0` are not unique.
    Agents share a job, but the problems of their hosts are unrelated.
    """
    if labels.get("alertname") in HOST_ALERTS and (host := name_host(labels)):
        return (host,)
    names = [
        labels.get("service") or labels.get("service_name") or labels.get("spanhouse_service"),
        labels.get("server"),
    ]
    if not any(names):
        job = labels.get("job", "")
        names = [(labels.get("host") if job == AGENT_JOB else job.rpartition("/")[2]) or labels.get("instance")]
    return tuple(dict.fromkeys(name for name in names if name))


@dataclass(frozen=True, slots=True, kw_only=True)
class Candidate:
    """A node that may be the cause. share: its part of the failures, of the additional time, or of the alerts."""

    node: str
    share: float


@dataclass(frozen=True, slots=True, kw_only=True)
class NewVersion:
    service: str
    version: str
    since: int
    environment: str = ""

    @property
    def place(self) -> str:
        return f" in {self.environment}" if self.environment else ""


@dataclass(frozen=True, slots=True, kw_only=True)
class NewEdge:
    client: str
    server: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """The parameters of /api/v1/explain that found a cause."""

    start: int
    end: int
    baseline_start: int
    baseline_end: int
    services: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Cause:
    """The node at which an incident probably began, with the evidence.

    basis: where failures began, where requests spend more time than before, which operation takes other steps or logs
    other lines, which pods near their limits, or, without such evidence, which alerting node the others call.
    failed_traces: how many were examined. began_here: in how many of them the failure began at `node`. added_ms:
    additional time per request in `node`. traces: ids of examples. candidates: the most probable first. changes,
    new_edges: what is new in the 30 minutes before the incident. headline to attributes: from the explanation.
    callers: nodes that call `node`, also indirectly. determined_at: when it became that of its incident, if known.

    onset: when the requests changed, if the search for the cause has found that.
    is_estimate: whether the evidence is from rollups instead of traces.
    """

    node: str
    verdict: Verdict
    basis: Basis = "alerts"
    failed_traces: int = 0
    began_here: int = 0
    added_ms: float = 0.0
    traces: tuple[str, ...] = ()
    candidates: tuple[Candidate, ...] = ()
    changes: tuple[NewVersion, ...] = ()
    new_edges: tuple[NewEdge, ...] = ()
    headline: str = ""
    lines: tuple[SummaryLine, ...] = ()
    text: str = ""
    q: str = ""
    evidence: tuple[Evidence, ...] = ()
    attributes: tuple[AttributeDifference, ...] = ()
    comparison: Comparison | None = None
    callers: tuple[str, ...] = ()
    determined_at: int | None = None
    onset: int | None = None
    is_estimate: bool = False

    @property
    def has_evidence(self) -> bool:
        return self.basis != "alerts"

    @property
    def is_from_traces(self) -> bool:
        return self.has_evidence and not self.is_estimate

    @property
    def is_likely(self) -> bool:
        return self.verdict == "likely"

    @property
    def summary(self) -> str:
        """The cause and its evidence, in one line."""
        others = [candidate.node for candidate in self.candidates[1:3] if self.verdict == "unclear"]
        names = [self.node, *others]
        releases = [
            f" Version {new.version} of {new.service} is new{new.place}."
            for new in self.changes
            if new.service in names
        ]
        reason = " ".join([self._reason(), *(evidence.text for evidence in select_reasons(self.evidence)[:2])])
        return (
            f"{'Likely' if self.is_likely else 'Possible'} cause: {' or '.join(names)}{reason}{''.join(releases[:1])}"
        )

    def summary_at(self, now: int) -> str:
        """Return the summary for a notification, which must also say how old the cause is."""
        if self.determined_at is None or now - self.determined_at < _RECENT:
            return self.summary
        return f"{self.summary} Determined at {datetime.fromtimestamp(self.determined_at / 1000, UTC):%b %d %H:%M} UTC."

    def _reason(self) -> str:
        if self.text:
            return f". {self.text}"
        if not self.has_evidence:
            return " (judging by the alerts, without evidence from traces)."
        if self.basis == "failures" and self.began_here:
            return f" ({self.began_here} of {self.failed_traces} failed traces began to fail at {self.node})."
        return f" (requests spend {self.added_ms:,.0f} ms more in {self.node} than before)."


@dataclass(frozen=True, slots=True, kw_only=True)
class Note:
    """An event for the timeline that the other fields of an incident do not show."""

    at: int
    type: NoteType
    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Incident(Record):
    """Alerts that probably have the same cause.

    origins: the nodes at which its harm begins, if the call graph shows that. origin_found_at: since when it has them.
    quiet_since: since when the call graph shows no harm from them.
    origin_errors: fingerprints of the first errors of the calls to them; empty for a plain status.
    suspects: other origins of its alerts that had no incident in the last graph.
    shared_alerts: fingerprints of the firing alerts of other incidents that its origins explain too.
    noticed_at: when its first alert became active, or its origin appeared.
    began_at: when its harm began, if requests or calls show that.
    repaired_at: when it ended, according to them or else to its alerts. None if it only has alerts of error budgets.

    alerts: fingerprints of all alerts that have belonged to it. services, environments: those that they name.
    last_alert_at: when the latest of them began to fire.
    recovered_at: since when no alert of its harm fires. resolution: that of the last one.
    merged_into: id of the incident that took over its alerts.
    is_arranged: whether its alerts stay together, as after a user has split or merged it.
    notes: the latest ones.

    revision: how often alerts have left, or have joined that the cause does not explain.
    revised_at: when they last did.
    provisional_since: when it was opened, until a call graph of that time could connect it to other incidents.
    examined_at: when the search for the cause last succeeded.
    attempted_at, attempted_revision, attempt_cost, failure: of the last search. The revision is None while a user
    waits for another one, and the cost is its duration.
    failures: how many searches in a row have failed.
    """

    kind: ClassVar[str] = "incident"

    id: str
    title: str
    severity: Severity
    started_at: int
    noticed_at: int
    ended_at: int | None = None
    alerts: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    environments: tuple[str, ...] = ()
    cause: Cause | None = None
    last_alert_at: int = 0
    examined_at: int = 0
    recovered_at: int | None = None
    merged_into: str = ""
    is_arranged: bool = False
    notes: tuple[Note, ...] = ()
    revision: int = 0
    revised_at: int = 0
    attempted_at: int = 0
    attempted_revision: int | None = 0
    failure: FailureType | None = None
    failures: int = 0
    attempt_cost: int = 0
    provisional_since: int | None = None
    origins: tuple[str, ...] = ()
    origin_found_at: int = 0
    quiet_since: int | None = None
    origin_errors: tuple[str, ...] = ()
    suspects: tuple[str, ...] = ()
    shared_alerts: tuple[str, ...] = ()
    began_at: int | None = None
    repaired_at: int | None = None
    resolution: Resolution | None = None

    @property
    def key(self) -> str:
        return self.id

    @property
    def expires_at(self) -> int | None:
        return None if self.ended_at is None else self.ended_at + RESOLVED_RETENTION

    @property
    def harm_start(self) -> int:
        onset = self.cause.onset if self.cause else None
        return min(self.began_at or onset or self.noticed_at, self.noticed_at, self.started_at)

    @property
    def harm_end(self) -> int | None:
        return self.repaired_at or self.recovered_at or self.ended_at

    @property
    def closes_at(self) -> int | None:
        """Until when a relapse continues it. Alerts can outlast its origin, which shortens the wait."""
        if (recovered_at := self.recovered_at) is None:
            return None
        return max(recovered_at, min(recovered_at, self.quiet_since or recovered_at) + END_DELAY)

    @property
    def awaits_examination(self) -> bool:
        """Whether alerts have joined or a user has asked since the last search for the cause."""
        return self.ended_at is None and bool(self.services) and self.attempted_revision != self.revision

    @property
    def has_outlasted_origins(self) -> bool:
        """Whether its origins have recovered, and it stays open only for other alerts."""
        return self.quiet_since is not None and not self.origins

    @property
    def status(self) -> Literal["firing", "resolved"]:
        return "firing" if self.ended_at is None else "resolved"


def find_unlisted(incidents: Iterable[Incident], now: int) -> set[str]:
    """Return the ids of the provisional incidents, of which there may be hundreds. One open incident remains."""
    open_incidents = [incident for incident in incidents if incident.ended_at is None]
    unlisted = [own for own in open_incidents if own.provisional_since and now - own.provisional_since < _MAX_UNLISTED]
    if len(unlisted) == len(open_incidents):
        unlisted = sorted(unlisted, key=lambda own: (SEVERITIES.index(own.severity), own.id))[:-1]
    return {incident.id for incident in unlisted}
