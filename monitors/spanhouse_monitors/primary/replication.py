"""The rules by which the members of a failover group share one configuration: checks, rules, SLOs and receivers.

A member is an instance, which stores the configuration, or a witness, which only votes. One instance is elected as the
primary for a limited time, its lease, and each election has a higher number, the epoch. Only the primary accepts
changes. There is no log: a version, (epoch, number), names the complete set of records. Members report their versions
with the messages of the election, and one that sees a higher version copies all its records.

The election ignores versions, so a member with old records can win. These rules keep it from losing a change:

1. A change is confirmed when a majority of the members have its version, and the lease still holds.
2. A primary writes only after a majority have reported since its election, and it has the highest of their versions.
   Two majorities overlap, and witnesses count for neither, so it then has every confirmed change.
3. That majority must have its epoch on disk. No later primary then has the same epoch, so later versions outrank what
   this primary leaves unconfirmed.
4. A new primary writes a version as soon as it may. An unconfirmed change is then either everywhere or gone.

For example, A confirms version 3.7 with B and crashes. C has 3.6 and wins epoch 4. It sees B's report, copies 3.7, and
announces the same records as 4.8. If A returns with an unconfirmed 3.8, it copies 4.8.

This module does no I/O. The caller passes in reports, carries out `next_step`, and records the result with `hold`.
See also docs/internals/failover-and-regions.md.
"""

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
    """What a member must do next, and whose records it needs for that.

    copy: replace the local records and version by those of `member`. The caller postpones a copy that lacks records
    from before this member joined, until the primary has merged them.
    merge: join the records of `member` with the local ones, and write a new version.
    announce: write a new version for the local records.
    """

    action: Literal["copy", "merge", "announce"]
    member: str


class Replication:
    """One member's view of the versions in the group.

    local: its own report.
    reports: those of the other members that answered the last request.
    is_verified: whether the local records are known to be those of their version. A restore or a time outside the
    group can change them, so this is false from reading the store until the next copy or write.
    lacks_records: whether the store has lost some records of its version, as through damage.
    """

    def __init__(self, election: Election, members: list[str], local: Report) -> None:
        self.local = local
        self.reports: dict[str, Report] = {}
        self.is_verified = self.lacks_records = False
        self._election = election
        self._members = members
        self._asked_at: dict[str, float] = {}

    def receive(self, member: str, report: Report, asked_at: float) -> None:
        """Record the reply to a request that was sent at `asked_at`."""
        self.reports[member], self._asked_at[member] = report, asked_at

    def forget(self, member: str) -> None:
        self.reports.pop(member, None)

    def hold(
        self, version: Version, *, is_verified: bool, has_local_records: bool = False, lacks_records: bool = False
    ) -> None:
        """Record what the store of this member has now."""
        self.local = replace(self.local, is_loaded=True, version=version, has_local_records=has_local_records)
        self.is_verified, self.lacks_records = is_verified, lacks_records
        self._election.voter.learn(version.epoch)  # a backup has the version, but not the file with the epoch

    def newer_member(self) -> str | None:
        """Return the member with the highest version, if that is higher than the version of this one."""
        newest = max(self.reports, key=lambda member: self.reports[member].version, default=None)
        return newest if newest and self.reports[newest].version > self.local.version else None

    def next_version(self, now: float, base: Version = Version()) -> Version:
        """Return the version to write: above the local one and `base`, and at least in the primary's epoch.

        base: in a merge, the version of the other member.
        """
        latest = max(base, self.local.version)
        primary = self._election.primary(now)
        primary_epoch = primary.epoch if primary else 0
        return Version(max(latest.epoch, primary_epoch), latest.number + 1)

    def next_step(self, now: float) -> Step | None:
        """Return what this member must do now, or None if it is up to date or has to wait."""
        if self._holds_lease(now):
            return self._next_step_as_primary(now)
        return self._next_step_as_standby(now)

    def _next_step_as_standby(self, now: float) -> Step | None:
        if newer := self.newer_member():
            return Step("copy", newer)
        primary = self._election.primary(now)
        if self.is_verified or primary is None or primary.name not in self.reports:
            return None
        # Unverified records can differ from the primary's although the versions are equal, so they are copied once.
        version = self.reports[primary.name].version
        was_written_by_primary = version.epoch != 0
        if was_written_by_primary and version == self.local.version:
            return Step("copy", primary.name)
        return None

    def _next_step_as_primary(self, now: float) -> Step | None:
        local, newer = self.local, self.newer_member()
        if newer and not local.has_local_records:
            return Step("copy", newer)

        # All other steps write a new version (rules 2 and 3).
        if not self._has_quorum(now):
            return None
        if newer:  # A copy would lose the records from before this member joined.
            return Step("merge", newer)
        for member, report in self.reports.items() if self.lacks_records else ():
            if report.is_loaded and report.version == local.version:  # An announcement would delete its records too.
                return Step("merge", member)

        # Rule 4. Unverified records need a new version too, so that the others copy them.
        is_announced = self.is_verified and local.version.epoch == self._current_epoch(now)
        has_configuration = local.version.epoch != 0 or local.has_local_records
        if has_configuration and not is_announced:
            return Step("announce", self._election.name)

        for member, report in self.reports.items():
            if report.has_local_records:
                return Step("merge", member)
        return None

    def refusal(self, now: float, since: float = -inf) -> str | None:
        """Return why this member cannot accept a change. since: only replies to requests from this time on count."""
        name, primary, majority = self._election.name, self._election.primary(now), self._election.majority
        if primary is None:
            return f"the group has no primary; an election needs the votes of {majority} members"
        if primary.name != name:
            return f"{name} is a standby; make changes on the primary, {primary.name}"
        if not self._holds_lease(now):
            return f"{name} is handing over to another member; try again there in ten seconds"
        instances = self._instances()
        if len(instances) < majority:
            absences = "; ".join(filter(None, map(self._describe_absence, self._members)))
            return f"{majority} members must store each change, but only {len(instances)} can: {absences}"
        has_highest_version = self.local.is_loaded and not self.lacks_records and not self.newer_member()
        if not has_highest_version or not self._has_quorum(now, since):
            reason = self.local.error or "try again in a few seconds"
            return f"{name} is still comparing its configuration with the other members; {reason}"
        return None

    def is_confirmed(self, version: Version, now: float) -> bool:
        """Return whether all later primaries get a version that this member has written (rule 1)."""
        copies = sum(report.version == version for report in self._instances().values())
        is_in_term = self._holds_lease(now) and self._current_epoch(now) == version.epoch
        return is_in_term and copies >= self._election.majority

    def secrets_refusal(self, reports: dict[str, Report]) -> str | None:
        """Return why this member must not send secrets to the members with these reports, or None if it may."""
        for name, report in {self._election.name: self.local, **reports}.items():
            if not report.uses_tls:
                return f"secrets travel only over TLS, but `members` of {name} has a URL without https"
            if self.local.encrypts and not report.encrypts:
                return f"{name} would store secrets as plain text; give it a secrets_key_file too"
        return None

    def _holds_lease(self, now: float) -> bool:
        """Return whether this member is the primary, and is not handing over."""
        return self._election.seconds_left(now) > 0

    def _current_epoch(self, now: float) -> int:
        return self.next_version(now).epoch

    def _instances(self) -> dict[str, Report]:
        """Return the reports of the members that can store a change now, which may include this one."""
        reports = {self._election.name: self.local, **self.reports}
        return {name: report for name, report in reports.items() if report.is_loaded}

    def _has_quorum(self, now: float, since: float = -inf) -> bool:
        """Return whether a majority have reported their version since the election, and will remember its epoch."""
        primary = self._election.primary(now)
        if primary is None:
            return False
        since = max(since, primary.since)
        epoch = self._current_epoch(now)
        supporters = 0
        for member, report in self._instances().items():
            asked_at = self._asked_at.get(member, now)  # The local report is always current.
            if asked_at >= since and report.saved_epoch >= epoch:
                supporters += 1
        return supporters >= self._election.majority

    def _describe_absence(self, member: str) -> str:
        """Return why a member cannot store a change, or an empty string if it can."""
        if member in self._election.replies:
            _, reply = self._election.replies[member]
            if reply.is_witness:
                return f"{member} is a witness"
        report = self.local if member == self._election.name else self.reports.get(member)
        if report is None:
            return f"{member} does not respond"
        return "" if report.is_loaded else f"{member} has not read its store"
