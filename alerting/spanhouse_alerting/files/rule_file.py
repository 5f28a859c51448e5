"""Rule files in the format of Prometheus."""

from __future__ import annotations

from pydantic import Field

from spanhouse_alerting.files.documents import Duration, Section


class Rule(Section):
    """An alerting rule, which has the name `alert`, or a recording rule, which has the name `record`."""

    alert: str = ""
    record: str = ""
    expr: str
    for_: Duration = Field(0, alias="for")
    keep_firing_for: Duration = 0
    labels: dict[str, str] = Field(default_factory=dict)
    annotations: dict[str, str] = Field(default_factory=dict)

    @property
    def name(self) -> str:
        return self.alert or self.record


class RuleGroup(Section):
    """Rules that are evaluated in order, at the same instants.

    query_offset: how much earlier the data is read. limit: most alerts or series of a rule; 0 means the default.
    """

    name: str
    interval: Duration = 30_000
    query_offset: Duration | None = None
    limit: int = 0
    labels: dict[str, str] = Field(default_factory=dict)
    rules: tuple[Rule, ...] = ()


class RuleFile(Section):
    groups: tuple[RuleGroup, ...] = ()
