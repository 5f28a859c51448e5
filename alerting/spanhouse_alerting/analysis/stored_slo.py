"""Objectives that users manage through the API."""

from dataclasses import dataclass
from functools import cached_property
from typing import ClassVar

from spanhouse_alerting.analysis.slo import Slo
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.record import NamedRecord


@dataclass(frozen=True, kw_only=True)
class StoredSlo(NamedRecord):
    """An objective in the store. document: as JSON, in the format of `alerting_file`."""

    kind: ClassVar[str] = "slo"

    document: str

    @cached_property
    def slo(self) -> Slo:
        return Slo.model_validate_json(self.document)

    @cached_property
    def group(self) -> RuleGroup:
        return self.slo.rule_group()
