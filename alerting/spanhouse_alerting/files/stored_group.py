"""Rule groups that users manage through the API."""

from dataclasses import dataclass, replace
from functools import cached_property
from typing import ClassVar

from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.files.simple_rule import SimpleRule
from spanhouse_alerting.records.record import NamedRecord

SOURCE = "api"
"""The first part of the keys of these groups, where other groups have the path of their file."""


@dataclass(frozen=True, kw_only=True)
class StoredGroup(NamedRecord):
    """A rule group in the store.

    document: the group as JSON, in the format of rule files. is_paused: whether it is not evaluated, which is also true
    once it is deleted. simple_document: the simple rule from which the group was made, as JSON, if there is one.
    is_shared: whether the members of a failover group share it. They share each simple rule in any case.
    """

    kind: ClassVar[str] = "rule_group"

    document: str
    is_paused: bool = False
    simple_document: str = ""
    is_shared: bool = False

    @cached_property
    def group(self) -> RuleGroup:
        if self.simple_rule:  # the document has the metrics of the version that saved it
            return self.simple_rule.rule_group()
        return RuleGroup.model_validate_json(self.document)

    @cached_property
    def simple_rule(self) -> SimpleRule | None:
        return SimpleRule.model_validate_json(self.simple_document) if self.simple_document else None

    def deleted(self, now: int) -> StoredGroup:
        return replace(self, is_paused=True, is_deleted=True, updated_at=now)
