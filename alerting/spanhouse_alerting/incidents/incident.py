"""Incidents, their causes, and the nodes of the service map that alerts are about."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Literal, TypeAlias

from spanhouse_query.metrics.clickhouse.target_labels import AGENT_JOB

from spanhouse_alerting.alert import RESOLVED_RETENTION, Labels, Severity
from spanhouse_alerting.record import Record

Basis: TypeAlias = Literal["failures", "latency", "alerts"]
Verdict: TypeAlias = Literal["likely", "unclear"]


def nodes_of(labels: Labels) -> tuple[str, ...]:
    """Return the names of the services, databases, queues or hosts that an alert is about.

    `job` is `namespace/name`. An instance counts only if no service is named, because ids such as `0` are not unique.
    Agents share a job, but the problems of their hosts are unrelated.
    """
    names = [labels.get("service") or labels.get("service_name"), labels.get("server")]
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


@dataclass(frozen=True, slots=True, kw_only=True)
class NewEdge:
    client: str
    server: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Cause:
    """The node at which an incident probably began, with the evidence.

    basis: where failures began, where slow requests spend more time than before, or, without such traces, which
    alerting node the others call. failed_traces: how many were examined. began_here: in how many of them the failure
    began at `node`. added_ms: additional time per request in `node`. traces: ids of examples. candidates: the most
    probable first. changes, new_edges: what is new in the 30 minutes before the incident.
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

    @property
    def summary(self) -> str:
        """The cause and its evidence, in one line."""
        evidence = {
            "failures": f"{self.began_here} of {self.failed_traces} failed traces began to fail at {self.node}",
            "latency": f"requests spend {self.added_ms:,.0f} ms more in {self.node} than before",
            "alerts": "judging by the alerts, without evidence from traces",
        }[self.basis]
        others = [candidate.node for candidate in self.candidates[1:3] if self.verdict == "unclear"]
        names = [self.node, *others]
        opening = f"{'Likely' if self.verdict == 'likely' else 'Possible'} cause: {' or '.join(names)}"
        releases = [f" Version {new.version} of {new.service} is new." for new in self.changes if new.service in names]
        return f"{opening} ({evidence}).{''.join(releases[:1])}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Incident(Record):
    """Alerts that probably have the same cause.

    alerts: fingerprints of all alerts that have belonged to it. services: their nodes. last_alert_at: when the latest
    of them began to fire. examined_at: when traces were last searched for the cause. recovered_at: since when none of
    its alerts fires. merged_into: id of the incident that took over its alerts.
    """

    kind: ClassVar[str] = "incident"

    id: str
    title: str
    severity: Severity
    started_at: int
    ended_at: int | None = None
    alerts: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    cause: Cause | None = None
    last_alert_at: int = 0
    examined_at: int = 0
    recovered_at: int | None = None
    merged_into: str = ""

    @property
    def key(self) -> str:
        return self.id

    @property
    def expires_at(self) -> int | None:
        return None if self.ended_at is None else self.ended_at + RESOLVED_RETENTION

    @property
    def status(self) -> Literal["firing", "resolved"]:
        return "firing" if self.ended_at is None else "resolved"
