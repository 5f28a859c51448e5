"""Which results belong to the present definition of a check.

If a privacy rule drops the attribute `check.fingerprint`, Spanhouse cannot tell which definition an agent ran. It then
ignores only the results from before the edit, and only until its next restart.
"""

from dataclasses import dataclass, field, replace


@dataclass(frozen=True, slots=True)
class Revision:
    """What a check probes, and since when.

    fingerprint: of the target, the requests and the expectations. Agents return it with each result.
    since: when this process first saw the fingerprint. is_edit: whether it saw another one before.
    """

    fingerprint: int
    since: int = field(default=0, compare=False)
    is_edit: bool = field(default=False, compare=False)

    def after(self, previous: Revision | None, now: int) -> Revision:
        """Return this revision as the successor of another one."""
        if previous and previous.fingerprint == self.fingerprint:
            return previous
        return replace(self, since=now, is_edit=previous is not None)

    def includes(self, due: int, fingerprint: int) -> bool:
        """Return whether a result is about this revision. Its fingerprint is 0 if it has none."""
        if fingerprint:
            return fingerprint == self.fingerprint
        # A privacy rule can drop the fingerprint. Then only the time tells.
        return not self.is_edit or due >= self.since
