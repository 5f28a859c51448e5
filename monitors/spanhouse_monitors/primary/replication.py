"""Which member has which version of the group's configuration, and what follows from that. It does no I/O.

docs/internals/failover-and-regions.md explains why these rules lose no confirmed change.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import inf
from typing import Literal, NamedTuple

from spanhouse_monitors.primary.election import Election


@dataclass(frozen=True, slots=True, order=True)
class Version:
    """Names a complete configuration. epoch: of the primary that has written it; 0 if none has."""

    epoch: int = 0
    number: int = 0

    def __str__(self) -> str:
        return f"{self.epoch}.{self.number}"


@dataclass(frozen=True, slots=True)
class Report:
    """What a member tells the others about its configuration. A witness has never loaded one.

    has_local_records: whether it has records from before it has joined the group. saved_epoch: the one on its disk.
    uses_tls: whether it reaches all others with TLS. encrypts: whether it has a key for stored secrets.
    error: why it cannot load or copy the configuration.
    """

    is_loaded: bool = False
    version: Version = Version()
    has_local_records: bool = False
    saved_epoch: int = 0
    uses_tls: bool = False
    encrypts: bool = False
    error: str = ""


class Step(NamedTuple):
    """copy: take the records and the version of a member. merge: join its records with those of this member, and write
    a version. announce: write a version for the present records.
    """

    action: Literal["copy", "merge", "announce"]
    member: str


class Replication:
    """One member's view.

    local: its report. reports: of the others whose last request was answered. outdated: the instances of a release
    that has no reports. is_verified: whether the records are known to be those of their version, which a restore or
    a time outside the group can change.
    """

    def __init__(self, election: Election, members: list[str], local: Report) -> None:
        self.local = local
        self.reports: dict[str, Report] = {}
        self.outdated: set[str] = set()
        self.is_verified = False
        self._election = election
        self._members = members
        self._asked_at: dict[str, float] = {}

    def receive(self, member: str, report: Report | None, asked_at: float, *, is_witness: bool) -> None:
        self.outdated.discard(member)
        self.forget(member)
        if report is not None:
            self.reports[member], self._asked_at[member] = report, asked_at
        elif not is_witness:
            self.outdated.add(member)

    def forget(self, member: str) -> None:
        self.reports.pop(member, None)

    def hold(self, version: Version, *, is_verified: bool, has_local_records: bool = False) -> None:
        """Record what the store of this member has now."""
        self.local = replace(self.local, is_loaded=True, version=version, has_local_records=has_local_records)
        self.is_verified = is_verified
        self._election.voter.learn(version.epoch)  # a backup has the version, but not the file with the epoch

    def newer_member(self) -> str | None:
        """Return the member with the highest version, if that is higher than the version of this one."""
        newest = max(self.reports, key=lambda member: self.reports[member].version, default=None)
        return newest if newest and self.reports[newest].version > self.local.version else None

    def next_version(self, now: float, base: Version = Version()) -> Version:
        base, primary = max(base, self.local.version), self._election.primary(now)
        return Version(max(base.epoch, primary.epoch if primary else 0), base.number + 1)

    def next_step(self, now: float) -> Step | None:
        local, newer, primary = self.local, self.newer_member(), self._election.primary(now)
        if not self._election.seconds_left(now):
            report = self.reports.get(primary.name) if primary else None
            if not newer and not self.is_verified and primary and report and report.version.epoch:
                newer = primary.name if report.version == local.version else None
            return Step("copy", newer) if newer else None
        if newer and not local.has_local_records:
            return Step("copy", newer)
        if not self._has_quorum(now):
            return None
        if newer:
            return Step("merge", newer)
        is_announced = self.is_verified and local.version.epoch == self.next_version(now).epoch
        if not is_announced and (local.version.epoch or local.has_local_records):
            return Step("announce", self._election.name)
        return next((Step("merge", name) for name, report in self.reports.items() if report.has_local_records), None)

    def refusal(self, now: float, since: float = -inf) -> str | None:
        """Return why this member cannot accept a change. since: only replies to requests from this time on count."""
        name, primary, majority = self._election.name, self._election.primary(now), self._election.majority
        if primary is None:
            return f"the group has no primary; an election needs the votes of {majority} members"
        if primary.name != name:
            return f"{name} is a standby; make changes on the primary, {primary.name}"
        if not self._election.seconds_left(now):
            return f"{name} is handing over to another member; try again there in ten seconds"
        if self.outdated:
            return f"{', '.join(sorted(self.outdated))} would lack changes until it is upgraded to this release"
        if len(instances := self._instances()) < majority:
            absences = "; ".join(filter(None, map(self._describe_absence, self._members)))
            return f"{majority} members must store each change, but only {len(instances)} can: {absences}"
        if self.newer_member() or not self.local.is_loaded or not self._has_quorum(now, since):
            reason = self.local.error or "try again in a few seconds"
            return f"{name} is still comparing its configuration with the other members; {reason}"
        return None

    def is_confirmed(self, version: Version, now: float) -> bool:
        """Return whether all later primaries get a version that this member has written."""
        copies = sum(report.version == version for report in self._instances().values())
        is_in_term = self._election.seconds_left(now) > 0 and self.next_version(now).epoch == version.epoch
        return is_in_term and copies >= self._election.majority

    def secrets_refusal(self, reports: dict[str, Report]) -> str | None:
        """Return why this member must not send secrets to those with some reports."""
        for name, report in {self._election.name: self.local, **reports}.items():
            if not report.uses_tls:
                return f"secrets travel only over TLS, but `members` of {name} has a URL without https"
            if self.local.encrypts and not report.encrypts:
                return f"{name} would store secrets as plain text; give it a secrets_key_file too"
        return None

    def _instances(self) -> dict[str, Report]:
        reports = {self._election.name: self.local, **self.reports}
        return {name: report for name, report in reports.items() if report.is_loaded}

    def _has_quorum(self, now: float, since: float = -inf) -> bool:
        """Return whether a majority have reported their version since the election, and will remember its epoch."""
        primary, epoch = self._election.primary(now), self.next_version(now).epoch
        since = max(since, primary.since) if primary else inf
        recent = (report for name, report in self._instances().items() if self._asked_at.get(name, now) >= since)
        return sum(report.saved_epoch >= epoch for report in recent) >= self._election.majority

    def _describe_absence(self, member: str) -> str:
        report = self.local if member == self._election.name else self.reports.get(member)
        if member in self._election.replies and self._election.replies[member][1].is_witness:
            return f"{member} is a witness"
        if report is None:
            return f"{member} does not respond"
        return "" if report.is_loaded else f"{member} has not read its store"
