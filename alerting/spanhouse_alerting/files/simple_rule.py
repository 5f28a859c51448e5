"""Alerting rules that are described by a measure and a threshold, as the form of the web UI writes them."""

import json
from collections.abc import Callable, Iterator, Sequence
from typing import Literal, Self

from pydantic import Field, FiniteFloat, model_validator
from spanhouse_query.interface.promql import format_number
from spanhouse_runtime.config_file import Duration, Problem, Section, format_duration_ms, reject
from spanhouse_runtime.units import DAY_MS, MINUTE_MS

from spanhouse_alerting.files.rule_file import RuleGroup, check_expression
from spanhouse_alerting.records.alert import Severity

_OPERATORS = {">": "above", ">=": "at least", "<": "below", "<=": "at most"}
_UNITS = {"latency": "s", "error_rate": "ratio", "errors": "/s", "requests": "/s"}
_TYPES = {"latency": "high-latency", "error_rate": "errors", "errors": "errors"}
_FORMATS = {"s": "humanizeDuration", "ratio": "humanizePercentage"}
_SPAN_KEYS = ("service", "operation", "percentile", "window")
_REQUEST_METRICS = ("spanhouse_service_requests_total", "spanhouse_service_request_seconds")
_SPAN_METRICS = ("spanhouse_service_spans_total", "spanhouse_service_span_seconds")
_GROUP = '{{ range $key, $text := $labels }}{{ if ne $key "__name__" }}, {{ $key }}={{ $text }}{{ end }}{{ end }}'


class SimpleRule(Section):
    """A rule that compares a measure of requests, or a PromQL query, with a threshold."""

    name: str = Field(min_length=1, max_length=200, description="The name of its alerts.")
    measure: Literal["latency", "error_rate", "errors", "requests", "promql"] = Field(
        description="latency is in seconds, error_rate from 0 to 1, and errors and requests are per second."
    )
    service: str = Field("", description="Default: each service.")
    operation: str = Field("", description="The name of any span. Default: all requests together.")
    environment: str = Field("", description="Default: all environments together.")
    percentile: float = Field(95, gt=0, le=100, description="For latency.")
    window: Duration = Field(5 * MINUTE_MS, description="The time over which requests are measured; 5m by default.")
    query: str = Field("", description="For promql.")
    unit: str = Field("", max_length=50, description="For promql: the unit of its values, such as s or ratio.")
    operator: Literal[">", ">=", "<", "<="] = ">"
    threshold: FiniteFloat | None = Field(None, description="Without it, each series of `query` is an alert.")
    for_: Duration = Field(0, alias="for", description="How long the condition must hold.")
    severity: Severity = "warning"
    receivers: tuple[str, ...] = Field((), description="Notified in addition to the routes and default receivers.")
    paused: bool = False

    @model_validator(mode="after")
    def _check(self) -> Self:
        reject(self._problems())
        return self

    def _problems(self) -> Iterator[Problem]:
        is_promql = self.measure == "promql"
        for key in _SPAN_KEYS if is_promql else ("query", "unit"):
            if getattr(self, key) != type(self).model_fields[key].default:
                yield (key,), f"the measure {self.measure} does not use this key"
        if not self.name.strip().strip("."):  # browsers remove dots from a path
            yield ("name",), "this cannot be empty or consist of dots"
        if not MINUTE_MS <= self.window <= DAY_MS:
            yield ("window",), "it must be from 1m to 1d"
        if self.threshold is None and not is_promql:
            yield ("threshold",), f"the measure {self.measure} needs a threshold"
        if self.measure == "error_rate" and not 0 <= (self.threshold or 0) <= 1:
            yield ("threshold",), "an error rate is from 0 to 1, which is 100%"
        try:
            if is_promql:
                check_expression(self.query)
                check_expression(self.expr)
        except ValueError as error:
            yield ("query",), str(error)

    @property
    def value_unit(self) -> str:
        return _UNITS.get(self.measure, self.unit)

    @property
    def subject(self) -> str:
        """What is measured, in words."""
        return self.query if self.measure == "promql" else self._describe(self.service or "each service")

    @property
    def values(self) -> str:
        """PromQL for the values that are compared with the threshold."""
        if self.measure == "promql":
            return self.query
        if not self.operation:
            return self._measure(*_REQUEST_METRICS)
        # In a service without spans of this name, it can be that of a request.
        name = _quote(self.operation)
        of_spans = self._measure(*_SPAN_METRICS, f"span_name={name}")
        return f"({of_spans})\nor ({self._measure(*_REQUEST_METRICS, f'request={name}')})"

    def _measure(self, counter: str, histogram: str, *matchers: str) -> str:
        total, errors = (
            self._rate(counter, *matchers),
            self._rate(counter, *matchers, 'status_code="STATUS_CODE_ERROR"'),
        )
        match self.measure:
            case "latency":
                return f"histogram_quantile({self.percentile / 100:.10g}, {self._rate(histogram, *matchers)})"
            case "error_rate":
                return f"({errors}\n  or 0 * {total})\n/ ({total} > 0)"
            case "errors":
                return f"{errors}\nor 0 * {total}"
        # The series of a service ends with its requests, which is just what a lower limit has to notice.
        return f"{total}\nor 0 * {self._rate(counter, *matchers, window=DAY_MS)}" if "<" in self.operator else total

    @property
    def expr(self) -> str:
        if self.threshold is None:
            return self.values
        # The line break ends a comment.
        values = f"(\n{self.values}\n)" if "\n" in self.values or "#" in self.values else f"({self.values})"
        return f"{values} {self.operator} {format_number(self.threshold)}"

    def rule_group(self) -> RuleGroup:
        labels = {"severity": self.severity, **receiver_label(self.receivers)}
        if self.receivers and self.measure == "promql":  # or series that differ only in this label would collide
            labels["exported_receiver"] = "{{ $labels.receiver }}"
        labels |= {"type": _TYPES[self.measure]} if self.measure in _TYPES else {}
        # The expressions of other measures name their environment.
        if environment := self.environment if self.measure == "promql" else "":
            labels["environment"] = _literal(environment)
        rule = {"alert": self.name, "expr": self.expr, "for": format_duration_ms(self.for_), "labels": labels}
        group = {"name": self.name, "rules": [rule | {"annotations": self._annotations()}]}
        return RuleGroup.model_validate(group | {"environment": environment})

    def _rate(self, metric: str, *matchers: str, window: int = 0) -> str:
        names = {"service": self.service, "environment": self.environment}
        selected = [f"{label}={_quote(name)}" for label, name in names.items() if name]
        selector = ", ".join([*selected, *matchers])
        duration = format_duration_ms(window or self.window)
        labels = "service, environment" if self.environment else "service"
        series = f"{metric}{{{selector}}}" if selector else metric
        return f"sum by ({labels}) (rate({series}[{duration}]))"

    def _describe(self, service: str, escape: Callable[[str], str] = str) -> str:
        words = {"latency": f"p{self.percentile:g} latency", "error_rate": "Error rate"}
        words |= {"errors": "Rate of failed requests", "requests": "Request rate"}
        subject = f"{words[self.measure]} of {service} {escape(self.operation)}".rstrip()
        return f"{subject} in {escape(self.environment)}" if self.environment else subject

    def _annotations(self) -> dict[str, str]:
        # The labels of an analysis are only those of its group.
        group = _GROUP if self.query.lstrip().startswith("spanhouse_analyze{") else ""
        if self.threshold is None:
            return {"summary": _literal(self.name) + group}
        unit = self.value_unit
        suffix = "" if unit in _FORMATS or not unit else _literal(unit if unit[0] in "/%" else f" {unit}")
        # `humanize` would write 0.05 as 50m.
        small, large = _FORMATS.get(unit, "print"), _FORMATS.get(unit, "humanize")
        value = f'{{{{ $value | printf "%.4g" | {small} }}}}'
        if small != large:
            value = f"{{{{ if lt $value 1000.0 }}}}{value}{{{{ else }}}}{{{{ $value | {large} }}}}{{{{ end }}}}"
        value += suffix
        limit = f"{{{{ {format_number(self.threshold)} | {small if self.threshold < 1000 else large} }}}}{suffix}"
        if self.measure == "promql":
            return {"summary": f"{_literal(self.name)}: {value} is {_OPERATORS[self.operator]} {limit}{group}"}
        subject = self._describe("{{ $labels.service }}", _literal)
        return {"summary": f"{subject} is {value}, {_OPERATORS[self.operator]} {limit}"}


def _quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def receiver_label(receivers: Sequence[str]) -> dict[str, str]:
    """Return the label with which a rule names its receivers, or nothing if it has none."""
    return {"receiver": _literal(",".join(receivers))} if receivers else {}


def _literal(text: str) -> str:
    """Return a template that expands to a text."""
    return text.replace("{{", '{{ "{{" }}')
