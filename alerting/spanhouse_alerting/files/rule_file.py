"""Rule files in the format of Prometheus or Loki, also inside Kubernetes resources of the kind `PrometheusRule`.

The checks are those of `promtool check rules`. In addition, an expression must result in an instant vector or a scalar,
which Prometheus notices only when it evaluates the rule.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import count
from typing import Annotated, Any, Self

import promql_parser as nodes
from pydantic import BaseModel, BeforeValidator, Field, ModelWrapValidatorHandler, field_validator, model_validator
from spanhouse_query.interface.logql import parse_rule
from spanhouse_query.interface.promql import BadExpression, is_range_vector, selectors_in, strip_parentheses
from spanhouse_runtime.config_file import CombinedDocuments, Duration, Problem, Section, format_duration_ms, reject
from spanhouse_runtime.durations import parse_duration_ms

from spanhouse_alerting.templates import TemplateError, check_rule_template

DEFAULT_INTERVAL = 30_000

_METRIC_NAME = re.compile(r"[a-zA-Z_:][a-zA-Z0-9_:]*")
_LABEL_NAME = re.compile(r"[a-zA-Z_][a-zA-Z0-9_]*")
_STRING_OR_DOTTED_NAME = re.compile(r"""(["'`]).*?\1|\b([a-zA-Z_]\w*(?:\.\w+)+)""")


def _check_grammar(value: object) -> object:
    """Reject what Prometheus would reject, so that a file works in both programs."""
    spelling = format_duration_ms(parse_duration_ms(value))
    if not re.fullmatch(r"0|(\d+y)?(\d+w)?(\d+d)?(\d+h)?(\d+m)?(\d+s)?(\d+ms)?", str(value)):
        raise ValueError(f"{value!r} is not a duration of Prometheus; write {spelling}")
    return value


_Duration = Annotated[Duration, BeforeValidator(_check_grammar)]


def suggest_underscores(expression: str) -> str:
    """Return a hint for an invalid expression that has a name of OpenTelemetry without quotes, or an empty text."""
    name = next((match[2] for match in _STRING_OR_DOTTED_NAME.finditer(expression) if match[2]), "")
    return name and f'; a name with dots needs underscores or quotes: {name.replace(".", "_")}, or "{name}" in braces'


def check_expression(expression: str) -> str:
    """Return an expression if a rule can have it. Raises ValueError."""
    try:
        tree = parse_rule(expression)
        selectors_in(tree)
    except BadExpression as error:
        reason = str(error).removeprefix('invalid parameter "query": ')
        raise ValueError(reason + suggest_underscores(expression)) from None
    if is_range_vector(tree) or isinstance(strip_parentheses(tree), nodes.StringLiteral):
        raise ValueError("the result must be an instant vector or a scalar")
    return expression


class Rule(Section):
    """An alerting rule, which has the name `alert`, or a recording rule, which has the name `record`."""

    alert: str = ""
    record: str = ""
    expr: str
    for_: _Duration = Field(0, alias="for")
    keep_firing_for: _Duration = 0
    labels: dict[str, str] = Field(default_factory=dict)
    annotations: dict[str, str] = Field(default_factory=dict)

    @property
    def name(self) -> str:
        return self.alert or self.record

    @field_validator("expr")
    @classmethod
    def _check_expression(cls, expression: str) -> str:
        return check_expression(expression)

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
    environment: if set, the rules read what a query with this parameter does.
    """

    name: str = Field(min_length=1)
    interval: _Duration = DEFAULT_INTERVAL
    query_offset: _Duration | None = None
    limit: int = 0
    environment: str = ""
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


class RuleFile(CombinedDocuments):
    groups: tuple[RuleGroup, ...] = ()

    @classmethod
    def combine(cls, documents: Sequence[Self]) -> Self:
        """Join documents. Names of groups are unique only within one, so a repeated name gets a number: `shop (2)`."""
        groups: dict[str, RuleGroup] = {}
        for group in (group for document in documents for group in document.groups):
            names = (f"{group.name} ({number})" if number > 1 else group.name for number in count(1))
            name = next(name for name in names if name not in groups)
            groups[name] = group.model_copy(update={"name": name})
        return cls.model_construct(groups=tuple(groups.values()))

    @model_validator(mode="wrap")
    @classmethod
    def _check(cls, content: Any, validate: ModelWrapValidatorHandler[RuleFile]) -> RuleFile:
        if isinstance(content, dict) and content.get("kind") in ("List", "PrometheusRuleList"):
            return RuleFile.combine([item.spec for item in _ResourceList.model_validate(content).items])
        if isinstance(content, dict) and "kind" in content:
            return _PrometheusRule.model_validate(content).spec
        if isinstance(content, dict):
            content = {key: value for key, value in content.items() if key != "namespace"}  # that of lokitool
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

    @model_validator(mode="before")
    @classmethod
    def _check_kind(cls, content: object) -> object:
        if isinstance(content, dict) and (kind := content.get("kind", "PrometheusRule")) != "PrometheusRule":
            reject([(("kind",), f"expected PrometheusRule; move the {kind} to another file")])
        return content

    @field_validator("spec", mode="before")
    @classmethod
    def _convert(cls, spec: object) -> object:
        """Leave out what the operator does not pass to Prometheus: a setting of Thanos, and empty durations."""
        for group in _mappings(spec, "groups"):
            group.pop("partial_response_strategy", None)
            for section in (group, *_mappings(group, "rules")):
                for key in ("interval", "query_offset", "for"):
                    if section.get(key) == "":
                        del section[key]
        return spec


class _ResourceList(BaseModel):
    """The output of `kubectl get prometheusrules -o yaml`."""

    items: tuple[_PrometheusRule, ...]


def _mappings(section: object, key: str) -> list[dict[str, object]]:
    items = section.get(key) if isinstance(section, dict) else None
    return [item for item in items if isinstance(item, dict)] if isinstance(items, list) else []


def _label_problems(key: str, labels: Mapping[str, str], *, are_templates: bool) -> Iterator[Problem]:
    for name, text in labels.items():
        if not _LABEL_NAME.fullmatch(name) or (key, name) == ("labels", "__name__"):
            yield (key, name), f"{name!r} is not a valid name"
        try:
            if are_templates:
                check_rule_template(text)
        except TemplateError as error:
            yield (key, name), str(error)
