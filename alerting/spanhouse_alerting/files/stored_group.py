"""Rule groups that users manage through the API."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import ClassVar

from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.record import Record

SOURCE = "api"
"""The first part of the keys of these groups, where other groups have the path of their file."""


@dataclass(frozen=True, kw_only=True)
class StoredGroup(Record):
    """A rule group in the store.

    document: the group as JSON, in the format of rule files. is_paused: whether it is not evaluated, which is also true
    once it is deleted.
    """

    kind: ClassVar[str] = "rule_group"

    name: str
    document: str
    updated_at: int
    is_paused: bool = False
    is_deleted: bool = False

    @property
    def key(self) -> str:
        return self.name

    @property
    def expires_at(self) -> int | None:
        return self.updated_at if self.is_deleted else None

    @cached_property
    def group(self) -> RuleGroup:
        return RuleGroup.model_validate_json(self.document)
