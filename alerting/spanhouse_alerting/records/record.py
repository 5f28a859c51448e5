"""The base class of everything that alerting stores."""

from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from typing import ClassVar, Self


class Record(ABC):
    """An immutable version of an alert, incident, silence or other object of one tenant.

    Subclasses are frozen dataclasses, which are stored as JSON. A new field needs a default, or a migration.

    kind: name of the class in the store.
    """

    __slots__ = ()

    kind: ClassVar[str]

    @property
    @abstractmethod
    def key(self) -> str:
        """Identity among the records of this kind. A record replaces the previous one with its key."""

    @property
    def expires_at(self) -> int | None:
        """Time from which the record belongs only to the history, or None while no end is known."""
        return None


@dataclass(frozen=True, kw_only=True)
class NamedRecord(Record):
    """Something that users create, change and delete by its name."""

    name: str
    updated_at: int
    is_deleted: bool = False

    @property
    def key(self) -> str:
        return self.name

    @property
    def expires_at(self) -> int | None:
        return self.updated_at if self.is_deleted else None

    def deleted(self, now: int) -> Self:
        return replace(self, is_deleted=True, updated_at=now)


@dataclass(frozen=True, slots=True)
class PastVersion(Record):
    """A version of a record that would have been committed at an earlier time. A commit stores it with that time.

    The commit must also have the current version.
    """

    kind: ClassVar[str] = "past_version"

    at: int
    record: Record

    @property
    def key(self) -> str:
        return f"{self.record.kind} {self.record.key} {self.at}"
