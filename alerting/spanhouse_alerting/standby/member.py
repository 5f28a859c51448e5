"""What alerting needs from the election of the primary."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple, Protocol


class Entry(NamedTuple):
    """A value that all members share. Of those with the same topic and key, the greatest version wins."""

    topic: str
    key: str
    version: int
    expires_at: int
    value: str


class GroupMember(Protocol):
    """This instance as a member of a group."""

    @property
    def name(self) -> str: ...

    def primary(self) -> str | None:
        """Return the name of the primary, or None if none is known."""

    def seconds_left(self) -> float:
        """Return for how long this member may still act as the primary; 0 if it is not the primary."""

    def share(self, entry: Entry) -> None:
        """Send an entry to the other members, unless a later version is known."""

    def entries(self, topic: str) -> Mapping[str, Entry]:
        """Return the entries of all members by key."""
