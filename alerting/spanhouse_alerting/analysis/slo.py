"""Service level objectives: burn rates of the error budget, and the part of it that remains.

With little traffic, a few failures reach a burn rate by chance. So the failures must also be significant: a service
that just meets its objective would have that many in fewer than one of 1,000 windows. With sampling, this test is less
strict, because it counts each stored span as all the requests that it represents.
"""

import json
import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, Self

import promql_parser as nodes
from pydantic import field_validator, model_validator
from spanhouse_query.interface.promql import strip_parentheses
from spanhouse_query.interface.series import Steps
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.config_file import Duration, format_duration_ms
from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.units import DAY_MS

from spanhouse_alerting.analysis.base import AlertingAnalysis, Result, latest_step, parse_expression, step_samples
from spanhouse_alerting.analysis.insight import Finding
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.state import TenantState

# The burn rate that both a long and a short window must exceed. The short one ends the alert soon after the failures.
BURN_CONDITIONS = {
    "critical": ((14.4, "1h", "5m"), (6, "6h", "30m")),
    "warning": ((3, "1d", "2h"), (1, "3d", "6h")),
}
_WINDOWS = ("5m", "30m", "1h", "2h", "6h", "1d", "3d")
_HAS_FAILED = 'status_code="STATUS_CODE_ERROR"'
_SIGNIFICANCE = 0.001


@dataclass(frozen=True, slots=True)
class Budget:
    """The error budget of an objective, over its window.

    total, errors: numbers of requests. remaining: fraction of the budget, negative if it is overspent. burn_rates: the
    latest that the rules have recorded, by window such as `1h`. At 1, the budget lasts exactly for the window.
    """

    total: float
    errors: float
    remaining: float
    burn_rates: Mapping[str, float]


class Slo(AlertingAnalysis):
    """An objective for the percentage of good requests in a window.

    It counts the requests of `service`, or only those of an `operation`, which is their name or that of their spans.
    Without `environment`, all environments count together. Requests are bad if they fail or take longer than
    `faster_than` (seconds, to within 2 %). Alternatively, `errors` and `total` name counters in PromQL.

    The test of significance takes a sampled span for all that it represents, so it is too lenient with few of them.

    The series are `slo:requests`, `slo:errors` and `slo:burn_rate` by `window`, and `slo:budget_remaining`. They have
    the name in the label `slo`.
    """

    type: ClassVar[str] = "slo"

    objective: float
    window: Duration = 30 * DAY_MS
    service: str = ""
    operation: str = ""
    environment: str = ""
    faster_than: float | None = None
    errors: str = ""
    total: str = ""

    @field_validator("objective", mode="before")
    @classmethod
    def _parse_objective(cls, value: object) -> float:
        try:
            objective = float(str(value).removesuffix("%"))
        except ValueError:
            objective = math.nan
        if not 1 < objective < 100:
            raise ValueError(f"{value!r} is not a percentage above 1 and below 100, such as 99.9")
        return objective

    @field_validator("faster_than", mode="before")
    @classmethod
    def _parse_latency(cls, value: object) -> float:
        if not (nanoseconds := parse_duration_ns(value)):
            raise ValueError("no request is faster than 0 seconds")
        return nanoseconds / 1e9

    @field_validator("errors", "total")
    @classmethod
    def _check_counters(cls, text: str) -> str:
        _increase(_parse_counters(text), "5m")
        return text

    @model_validator(mode="after")
    def _check_source(self) -> Self:
        if bool(self.errors) != bool(self.total) or not (self.service or self.total):
            raise ValueError("an objective needs either service, or both errors and total")
        if self.total and (self.operation or self.faster_than):
            raise ValueError("operation and faster_than select spans, so they cannot be used with errors and total")
        if self.total and self.environment:
            raise ValueError("environment selects spans, so it cannot be used with errors and total")
        if self.window < DAY_MS:
            raise ValueError("window must be at least 1d")
        return self

    @property
    def allowed_ratio(self) -> float:
        """The fraction of requests that may be bad."""
        return round(1 - self.objective / 100, 15)

    @property
    def series_labels(self) -> dict[str, str]:
        labels = {"slo": self.name, "service": self.service, "environment": self.environment}
        return {name: value for name, value in labels.items() if value}

    def expressions(self, window: str) -> tuple[str, str]:
        """Return PromQL for the numbers of bad and of all requests in a window. Both always have a value."""
        if self.total:
            return _increase(_parse_counters(self.errors), window), _increase(_parse_counters(self.total), window)
        errors = f"({self._sum('spanhouse_service_requests_total', window, _HAS_FAILED)} or vector(0))"
        total = f"({self._sum('spanhouse_service_requests_total', window)} or vector(0))"
        if self.faster_than:
            slow = self._count_slow("spanhouse_service_request_seconds", window)
            both = self._count_slow("spanhouse_service_request_failed_seconds", window)
            errors = f"clamp_max({errors} + {slow} - {both}, scalar({total}))"
        return errors, total

    def rule_group(self) -> RuleGroup:
        # Names are labels of recording rules, which alerts inherit. In labels of alerts they would be templates.
        rules: list[dict[str, Any]] = []
        # After a restart, the series of a former service or environment of this objective remain for five minutes.
        service = f", service={_quote(self.service)}, environment={_quote(self.environment)}"
        for window in _WINDOWS:
            errors, total = self.expressions(window)
            bad, requests = (self._series(name, window, service) for name in ("errors", "requests"))
            ratio = f"{bad} / clamp_min({requests}, 1)"
            recorded = {"errors": errors, "requests": total, "burn_rate": f"{ratio} / {self.allowed_ratio!r}"}
            labels = {**self.series_labels, "window": window}
            rules += [{"record": f"slo:{name}", "expr": expr, "labels": labels} for name, expr in recorded.items()]
        burn = '{{ $labels.slo }} has used its error budget {{ $value | printf "%.1f" }} times as fast as it may'
        for severity, conditions in BURN_CONDITIONS.items():
            expr = " or ".join(f"({self._condition(*condition)})" for condition in conditions)
            summary = f"{burn} in the last {'hours' if severity == 'critical' else 'days'}"
            rules.append(
                self._alert("ErrorBudgetBurn", f"max by (slo, service, environment) ({expr})", severity, summary)
            )
        return self._group(rules)

    async def run(self, queries: TenantQueries, state: TenantState, now: int) -> Result:
        step = latest_step(now)
        total, errors, remaining = await read_totals(queries, self, step, now)
        if not total:
            category, verdict = "no data", "has no requests"
        elif remaining < 0:
            category, verdict = "exhausted", "has used up its error budget"
        else:
            category, verdict = "normal", f"has {remaining * 100:.0f} % of its error budget left"
        finding = Finding(
            type=self.type,
            category=category,
            summary=f"{self.name} {verdict} over the last {self.window / DAY_MS:g}d",
            labels=self.series_labels,
            start=step - self.window,
            end=step,
            values={"total": total, "errors": errors, "remaining": remaining},
        )
        return Result([finding], [*step_samples("slo:budget_remaining", self.series_labels, step, remaining)])

    def _count_slow(self, metric: str, window: str) -> str:
        durations = self._sum(metric, window)
        slow = f"histogram_fraction({self.faster_than!r}, +Inf, {durations}) * histogram_count({durations})"
        return f"({slow} > 0 or vector(0))"

    def _sum(self, metric: str, window: str, *others: str) -> str:
        """Return PromQL for the increase of the selected requests. `operation` is their span name or their own."""
        matchers = [f"service={_quote(self.service)}", *others]
        matchers += [f"environment={_quote(self.environment)}"] if self.environment else []
        names = [[f"{label}={_quote(self.operation)}"] for label in ("span_name", "request") if self.operation]
        increases = (f"increase({metric}{{{', '.join([*matchers, *name])}}}[{window}])" for name in names or [[]])
        return f"sum({' or '.join(increases)})"

    def _series(self, name: str, window: str, more_matchers: str = "") -> str:
        return f'slo:{name}{{slo={_quote(self.name)}, window="{window}"{more_matchers}}}'

    def _condition(self, rate: float, long: str, short: str) -> str:
        """Return PromQL for a burn rate that is too high in two windows, and is unlikely to be chance.

        A service that just meets its objective has on average m bad requests in the long window. The probability of
        k > m or more is at most P(k) / (1 - m / (k + 1)), with the Poisson probability P and Stirling's formula for k!.
        One bad request is never enough. The limit is 1.5, because `increase` extrapolates.
        """
        k, m = self._series("errors", long), f"({self._series('requests', long)} * {self.allowed_ratio!r})"
        surprise = f"{k} * ln({k} / {m}) - {k} + {m} + ln({2 * math.pi:.6f} * {k}) / 2 + ln(1 - {m} / ({k} + 1))"
        return (
            f"{self._series('burn_rate', long)} > {rate} and on () {self._series('burn_rate', short)} > {rate}"
            f" and on () {k} > 1.5 and on () {surprise} > {-math.log(_SIGNIFICANCE):.6f}"
        )


async def read_budget(queries: TenantQueries, slo: Slo, now: int) -> Budget:
    """Return the current error budget of an objective."""
    total, errors, remaining = await read_totals(queries, slo, now, now)
    recorded = await evaluate_expression(queries, f"slo:burn_rate{{slo={_quote(slo.name)}}}", Steps.at(now), now)
    rates = {own.get("window"): float(value) for own, value in zip(recorded.labels, recorded.values[:, 0], strict=True)}
    return Budget(total, errors, remaining, {window: rates[window] for window in _WINDOWS if window in rates})


async def read_totals(queries: TenantQueries, slo: Slo, at: int, now: int) -> tuple[float, float, float]:
    """Return the numbers of all and of bad requests in the window that ends `at`, and the remaining budget."""
    errors, total = [
        float((await evaluate_expression(queries, expr, Steps.at(at), now)).values[0, 0])
        for expr in slo.expressions(format_duration_ms(slo.window))
    ]
    return total, errors, 1 - errors / (total * slo.allowed_ratio) if total else 1.0


def _quote(text: str) -> str:
    """Return a PromQL string. Its escapes include those of JSON, except for surrogate pairs."""
    return json.dumps(text, ensure_ascii=False)


def _sum(selector: str, window: str) -> str:
    return f"(sum(increase({selector}[{window}])) or vector(0))"


def _parse_counters(text: str) -> Any:
    """Parse the PromQL for requests. Other tools for objectives write its window as `{{.window}}` or `$window`."""
    return parse_expression(re.sub(r"\[\s*(\{\{\s*\.window\s*\}\}|\$\w+)\s*\]", "[5m]", text))


def _increase(tree: Any, window: str) -> str:
    """Return PromQL for the number of requests that an expression counts in a window. Raises ValueError."""
    match strip_parentheses(tree):
        case nodes.VectorSelector() as node if node.offset is None and node.at is None:
            return _sum(node.prettify(), window)
        case nodes.MatrixSelector() as node:
            return _increase(node.vector_selector, window)
        case nodes.Call() as node if node.func.name in ("rate", "increase"):
            return _increase(node.args[0], window)
        case nodes.AggregateExpr() as node if str(node.op) == "sum" and node.modifier is None:
            return _increase(node.expr, window)
        case nodes.BinaryExpr() as node if str(node.op) in ("+", "-"):
            return f"({_increase(node.lhs, window)} {node.op} {_increase(node.rhs, window)})"
    raise ValueError(
        'expected a counter such as requests_total{code=~"5.."}, its sum(rate(…)) without by, or a sum or difference of'
        " these"
    )
