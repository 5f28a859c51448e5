"""Which results belong to the present definition of a check."""

from dataclasses import dataclass, field, replace


@dataclass(frozen=True, slots=True)
class Revision:
    """What a check probes, and since when.

    fingerprint: of the target, the requests and the expectations. Agents return it with each result.
    timings: each interval and offset that the check has had with this fingerprint.
    since: when this process first saw the fingerprint. is_edit: whether it saw another one before.
    """

    fingerprint: int
    timings: frozenset[tuple[int, int]] = field(compare=False)
    since: int = field(default=0, compare=False)
    is_edit: bool = field(default=False, compare=False)

    def after(self, previous: Revision | None, now: int) -> Revision:
        """Return this revision as the successor of another one."""
        if previous and previous.fingerprint == self.fingerprint:
            return replace(previous, timings=previous.timings | self.timings)
        return replace(self, since=now, is_edit=previous is not None)

    def includes(self, due: int, fingerprint: int) -> bool:
        """Return whether a result is about this revision. Its fingerprint is 0 if it has none."""
        if fingerprint:
            return fingerprint == self.fingerprint
        if not self.is_edit:
            return True
        # Agents up to 0.3.0 return no fingerprint. But one that has missed a new target still runs at the old offset.
        return due >= self.since and any(due % interval == offset for interval, offset in self.timings)
