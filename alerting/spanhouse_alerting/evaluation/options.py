"""The settings that apply to all rules of a tenant."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import SEVERITY_ALIASES, Labels, Severity


@dataclass(frozen=True, slots=True)
class EvaluationOptions:
    """The settings of an evaluation.

    missing_data: how long an alert continues to fire after its series have disappeared. query_offset: how much earlier
    the data is read, unless a group has its own. severities: all names of severities, in lower case. external_url,
    external_labels, tenant: for templates and links.
    """

    missing_data: int = 300_000
    query_offset: int = 10_000
    severities: Mapping[str, Severity] = field(default_factory=lambda: SEVERITY_ALIASES)
    external_url: str = ""
    external_labels: Labels = field(default_factory=dict)
    tenant: str = DEFAULT_TENANT

    def offset_of(self, group: RuleGroup) -> int:
        return self.query_offset if group.query_offset is None else group.query_offset
