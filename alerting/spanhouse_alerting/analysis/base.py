"""What all analyses have in common: their schedule, their result and their configuration."""

import re
from abc import abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, ClassVar, Protocol, Self

import xxhash
from pydantic import AfterValidator, ConfigDict, Field, ValidationError, model_validator
from spanhouse_query.interface.promql import BadExpression, parse, selectors_in, strip_parentheses
from spanhouse_query.interface.series import METRIC_NAME
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.config_file import Section
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.analysis.insight import Finding
from spanhouse_alerting.files.rule_file import RuleGroup, suggest_underscores
from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState

STEP = 5 * MINUTE_MS
"""Time between the runs of an analysis, and the window of the finest rollup of metrics."""
DELAY = 30_000
"""How long after a step it is analysed, so that its data has arrived."""

type Sample = tuple[Labels, int, float]


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one run of an analysis.

    records: what its next run needs. next_at: when that run is due, if not after the next step.
    """

    findings: Sequence[Finding] = ()
    samples: Sequence[Sample] = ()
    records: Sequence[Record] = ()
    next_at: int | None = None


class Analysis(Protocol):
    """Something that the runner runs. digest: changes when its configuration does."""

    @property
    def id(self) -> str: ...

    @property
    def digest(self) -> str: ...

    async def run(self, queries: TenantQueries, state: TenantState, now: int) -> Result: ...


class ConfiguredAnalysis(Section):
    """An analysis in `alerting_file`."""

    model_config = ConfigDict(defer_build=False)  # the subclasses are public, and get signatures when they are built

    type: ClassVar[str]

    name: str = Field(min_length=1)

    @property
    def id(self) -> str:
        return f"{self.type}/{self.name}"

    @property
    def digest(self) -> str:
        return xxhash.xxh3_64_hexdigest(self.model_dump_json().encode())

    @abstractmethod
    def rule_group(self) -> RuleGroup | None:
        """Return the alerts of the analysis, and the series that they need, as ordinary rules."""


class AlertingAnalysis(ConfiguredAnalysis):
    """An analysis that has alerts. labels: added to them, as in a rule. They can replace `severity`."""

    labels: dict[str, str] = Field(default_factory=dict)

    @model_validator(mode="after")
    def _check_labels(self) -> Self:
        try:
            self._group([self._alert("Check", "vector(1)", "info", "check")])
        except ValidationError as error:
            raise ValueError(f"labels: {error.errors()[0]['msg'].removeprefix('Value error, ')}") from None
        return self

    def _group(self, rules: Sequence[Mapping[str, Any]]) -> RuleGroup:
        return RuleGroup.model_validate({"name": self.id, "interval": "1m", "rules": rules})

    def _alert(self, name: str, expr: str, severity: str, summary: str, **labels: str) -> dict[str, Any]:
        labels = {"severity": severity, "type": self.type, **labels, **self.labels}
        return {"alert": name, "expr": expr, "labels": labels, "annotations": {"summary": summary}}


def parse_expression(text: str) -> Any:
    """Return the syntax tree of a PromQL expression. Raises ValueError."""
    try:
        tree = parse(text)
        selectors_in(tree)
    except BadExpression as error:
        reason = str(error).replace('invalid parameter "query"', "invalid PromQL")
        raise ValueError(reason + suggest_underscores(text)) from None
    return strip_parentheses(tree)


def check_series_name(name: str) -> str:
    if not re.fullmatch(r"[a-zA-Z][a-zA-Z0-9]*([_:][a-zA-Z0-9]+)*", name):
        raise ValueError(f"{name!r} cannot name a series; use letters, digits and single underscores, as in disk_usage")
    return name


SeriesName = Annotated[str, AfterValidator(check_series_name)]


def latest_step(now: int) -> int:
    """Return the end of the latest step whose data has arrived."""
    return (now - DELAY) // STEP * STEP


def step_samples(name: str, labels: Labels, step: int, value: float) -> Iterable[Sample]:
    """Return samples that keep a value visible until the next step is analysed.

    PromQL sees a sample for five minutes, and the next one is stored later than that. So the value is repeated ahead.
    """
    return [({**labels, METRIC_NAME: name}, at, float(value)) for at in (step, step + STEP - MINUTE_MS)]
