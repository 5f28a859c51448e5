"""Analyses that installed packages register with the entry point `spanhouse.analyses`."""

import asyncio
import math
import threading
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache
from importlib.metadata import entry_points
from itertools import islice
from typing import Protocol

from pydantic import TypeAdapter
from spanhouse_query.interface.metric_sources import metrics_of
from spanhouse_query.interface.series import Matrix, Steps
from spanhouse_query.interface.tenant_data import TenantQueries

from spanhouse_alerting.analysis.base import STEP, Result, Sample, check_series_name, latest_step, step_samples
from spanhouse_alerting.analysis.insight import Finding, Insight
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.records.state import TenantState

_MAX_FINDINGS = 1000
_MAX_SAMPLES = 20_000
_FINDINGS = TypeAdapter(list[Finding])
_LABELS = TypeAdapter(dict[str, str])


@dataclass(slots=True)
class AnalysisContext:
    """What a custom analysis can use.

    at: end of the step to analyse, in unix milliseconds. results: the current insights of the analyses it requires.
    """

    tenant: str
    at: int
    results: Sequence[Insight]
    _evaluate: Callable[[str, Steps], Matrix]
    samples: list[Sample] = field(default_factory=list)

    def query(self, expr: str, *, since: int = 0, step: int = STEP) -> Matrix:
        """Evaluate PromQL at `at`, and at each step in the `since` milliseconds before."""
        return self._evaluate(expr, Steps(self.at - since // step * step, self.at, step))

    def record(self, name: str, value: float, labels: Labels | None = None) -> None:
        """Set the value of a series for this step. It is stored if the analysis succeeds."""
        if len(self.samples) >= _MAX_SAMPLES:
            raise ValueError(f"an analysis can record at most {_MAX_SAMPLES // 2} series")
        self.samples += step_samples(check_series_name(name), _LABELS.validate_python(labels or {}), self.at, value)


class CustomAnalysis(Protocol):
    """The class that an entry point names. It is instantiated for each run, in a thread of its own.

    requires: metric names, and ids of analyses such as `capacity/disk`, in which `*` matches any text. The analysis
    waits until each of them has data or results. The attribute `enabled = False` switches it off.
    """

    id: str
    requires: Sequence[str]

    def run(self, context: AnalysisContext) -> Iterable[Finding] | None: ...


class Plugin:
    """Runs a custom analysis, so that it cannot block the event loop or damage the stored state.

    Python cannot end a thread. After the time limit, the results of a run are ignored and its queries fail. No further
    run begins for the tenant until it returns. error: why the class could not be loaded.
    """

    digest = ""

    def __init__(self, analysis_id: str, factory: type[CustomAnalysis] | None, error: str = "") -> None:
        self.id = analysis_id
        self._factory = factory
        self._error = error
        self._runs: dict[str, Future[list[Finding]]] = {}

    async def run(self, queries: TenantQueries, state: TenantState, now: int) -> Result:
        if (factory := self._factory) is None:
            raise ImportError(self._error)
        if (previous := self._runs.get(queries.tenant)) and not previous.done():
            raise RuntimeError("its previous run has not ended")
        results, missing = await _find_requirements(getattr(factory, "requires", ()), queries, state, now)
        if missing:
            summary = f"{self.id} waits for {', '.join(missing)}"
            return Result([Finding(type="analysis", category="waiting", summary=summary)])
        loop, has_ended = asyncio.get_running_loop(), threading.Event()

        def evaluate(expr: str, steps: Steps) -> Matrix:
            if has_ended.is_set():
                raise TimeoutError("the analysis has exceeded its time limit")
            return asyncio.run_coroutine_threadsafe(evaluate_expression(queries, expr, steps, now), loop).result()

        context = AnalysisContext(queries.tenant, latest_step(now), results, evaluate)
        future = self._runs[queries.tenant] = Future()
        future.set_running_or_notify_cancel()
        # A daemon thread does not delay the end of the process.
        threading.Thread(target=_run, args=(factory, context, future), name=f"analysis {self.id}", daemon=True).start()
        try:
            findings = await asyncio.wrap_future(future)
        finally:
            has_ended.set()
        return Result(findings, context.samples)


@cache
def installed_analyses() -> Sequence[Plugin]:
    """Return the custom analyses that are enabled. Those that cannot be loaded fail at each run."""
    plugins: dict[str, Plugin] = {}
    for entry in entry_points(group="spanhouse.analyses"):
        try:
            factory = entry.load()
            if not isinstance(factory.id, str) or "/" in factory.id or factory.id in plugins:
                raise ValueError(f"its id {factory.id!r} must be a unique text without /")
            if getattr(factory, "enabled", True):
                plugins[factory.id] = Plugin(factory.id, factory)
        except (Exception, SystemExit) as error:
            name = f"entry point/{entry.name}"
            plugins[name] = Plugin(name, None, f"cannot load {entry.value}: {error}")
    return list(plugins.values())


def _run(factory: type[CustomAnalysis], context: AnalysisContext, future: Future[list[Finding]]) -> None:
    try:
        findings = list(islice(factory().run(context) or (), _MAX_FINDINGS + 1))
        if len(findings) > _MAX_FINDINGS or not all(isinstance(finding, Finding) for finding in findings):
            raise ValueError(f"run must return at most {_MAX_FINDINGS} objects of the class Finding")
        # A finding that cannot be stored would fail the commit of all analyses.
        findings = _FINDINGS.validate_json(_FINDINGS.dump_json(findings, warnings=False, fallback=float))
        if not all(math.isfinite(value) for finding in findings for value in finding.values.values()):
            raise ValueError("the values of a finding must be finite")
        future.set_result(findings)
    except BaseException as error:
        # SystemExit and its like must not reach the event loop.
        failure = RuntimeError(f"{type(error).__name__}: {error}")
        failure.__cause__ = error
        future.set_exception(failure)


async def _find_requirements(
    patterns: Sequence[str], queries: TenantQueries, state: TenantState, now: int
) -> tuple[list[Insight], list[str]]:
    """Return the insights that an analysis requires, and its requirements that match no insight and no metric."""
    insights = [one for one in state[Insight].values() if one.ended_at is None and one.type != "analysis"]
    matches = {
        pattern: [insight for insight in insights if fnmatchcase(insight.analysis, pattern)]
        for pattern in ([patterns] if isinstance(patterns, str) else patterns)
    }
    if missing := [pattern for pattern, results in matches.items() if not results]:
        with queries.context(now) as context:
            names = {
                name
                for entry in await metrics_of(context).catalogue()
                for name in (entry.prometheus, entry.metric.name)
            }
        missing = [pattern for pattern in missing if not any(fnmatchcase(name, pattern) for name in names)]
    return list({insight.key: insight for results in matches.values() for insight in results}.values()), missing
