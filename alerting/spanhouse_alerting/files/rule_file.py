"""Rule files in the format of Prometheus, also inside a Kubernetes resource of the kind `PrometheusRule`.

The checks are those of `promtool check rules`. In addition, an expression must result in an instant vector or a scalar,
which Prometheus notices only when it evaluates the rule.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Self

import promql_parser as nodes
from pydantic import BaseModel, Field, ModelWrapValidatorHandler, field_validator, model_validator
from spanhouse_query.metrics.promql import BadExpression, parse
from spanhouse_query.metrics.promql.parser import is_range_vector, selectors_in, strip_parentheses

from spanhouse_alerting.files.documents import Duration, Problem, Section, reject
from spanhouse_alerting.templates import TemplateError, check_rule_template

DEFAULT_INTERVAL = 30_000

_METRIC_NAME = re.compile(r"[a-zA-Z_:][a-zA-Z0-9_:]*")
_LABEL_NAME = re.compile(r"[a-zA-Z_][a-zA-Z0-9_]*")
_STRING_OR_DOTTED_NAME = re.compile(r"""(["'`]).*?\1|\b([a-zA-Z_]\w*(?:\.\w+)+)""")


def suggest_underscores(expression: str) -> str:
    """Return a hint for an invalid expression that has a name of OpenTelemetry without quotes, or an empty text."""
    name = next((match[2] for match in _STRING_OR_DOTTED_NAME.finditer(expression) if match[2]), "")
    return name and f'; a name with dots needs underscores or quotes: {name.replace(".", "_")}, or "{name}" in braces'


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

    @field_validator("expr")
    @classmethod
    def _check_expression(cls, expression: str) -> str:
        try:
            tree = parse(expression)
            selectors_in(tree)
        except BadExpression as error:
            reason = str(error).removeprefix('invalid parameter "query": ')
            raise ValueError(reason + suggest_underscores(expression)) from None
        if is_range_vector(tree) or isinstance(strip_parentheses(tree), nodes.StringLiteral):
            raise ValueError("the result must be an instant vector or a scalar")
        return expression

    @model_validator(mode="after")
    def _check(self) -> Self:
        reject(self._problems())
        return self

    def _problems(self) -> Iterator[Problem]:
        if bool(self.alert) == bool(self.record):
            yield (), "a rule needs exactly one of `alert` and `record`"
        elif self.record:
            if not _METRIC_NAME.fullmatch(self.record):
                yield ("record",), f"{self.record!r} is not a valid metric name"
            values = {"for": self.for_, "keep_firing_for": self.keep_firing_for, "annotations": self.annotations}
            yield from (((key,), "a recording rule cannot have this key") for key, value in values.items() if value)
        yield from _label_problems("labels", self.labels, are_templates=bool(self.alert))
        yield from _label_problems("annotations", self.annotations, are_templates=True)


class RuleGroup(Section):
    """Rules that are evaluated in order, at the same instants.

    query_offset: how much earlier the data is read. limit: most alerts or series of a rule; 0 means the default.
    """

    name: str = Field(min_length=1)
    interval: Duration = DEFAULT_INTERVAL
    query_offset: Duration | None = None
    limit: int = 0
    labels: dict[str, str] = Field(default_factory=dict)
    rules: tuple[Rule, ...] = ()

    @field_validator("interval")
    @classmethod
    def _default_interval(cls, interval: int) -> int:
        return interval or DEFAULT_INTERVAL

    @field_validator("limit")
    @classmethod
    def _default_limit(cls, limit: int) -> int:
        return max(limit, 0)

    @model_validator(mode="after")
    def _check(self) -> Self:
        reject(_label_problems("labels", self.labels, are_templates=any(rule.alert for rule in self.rules)))
        return self


class RuleFile(Section):
    groups: tuple[RuleGroup, ...] = ()

    @model_validator(mode="wrap")
    @classmethod
    def _check(cls, content: Any, validate: ModelWrapValidatorHandler[RuleFile]) -> RuleFile:
        if isinstance(content, dict) and content.get("kind") == "PrometheusRule":
            return _PrometheusRule.model_validate(content).spec
        file = validate(content)
        first_index = {group.name: index for index, group in reversed(list(enumerate(file.groups)))}
        reject(
            (("groups", index, "name"), f"there is already a group {group.name!r} in this file")
            for index, group in enumerate(file.groups)
            if first_index[group.name] != index
        )
        return file


class _PrometheusRule(BaseModel):
    """A resource of the Prometheus Operator. Its other keys, such as `metadata`, are ignored."""

    spec: RuleFile


def _label_problems(key: str, labels: Mapping[str, str], *, are_templates: bool) -> Iterator[Problem]:
    for name, text in labels.items():
        if not _LABEL_NAME.fullmatch(name) or (key, name) == ("labels", "__name__"):
            yield (key, name), f"{name!r} is not a valid name"
        try:
            if are_templates:
                check_rule_template(text)
        except TemplateError as error:
            yield (key, name), str(error)
