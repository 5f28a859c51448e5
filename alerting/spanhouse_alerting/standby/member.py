"""What alerting needs from the election of the primary."""

from collections.abc import Mapping
from contextlib import AbstractAsyncContextManager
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


class RecordKey(NamedTuple):
    kind: str
    tenant: str
    name: str


class SharedRecord(NamedTuple):
    """A check, rule, objective or receiver as JSON, without encryption."""

    text: str
    has_secrets: bool


type Records = dict[RecordKey, SharedRecord]
type Changes = Mapping[RecordKey, SharedRecord | None]
"""None deletes a record."""


class GroupConfiguration(Protocol):
    """The checks, rules, objectives and receivers of the API, which all members share."""

    def refusal(self) -> str | None:
        """Return why this member accepts no change now."""

    def editing(self) -> AbstractAsyncContextManager[None]:
        """Return the context for reading records and one `commit`. Entering it raises Problem for a refusal."""

    async def commit(self, changes: Changes) -> None:
        """Store changes here, and wait until no failover can undo them. Raises Problem and StoreError."""
