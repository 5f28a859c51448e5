"""One round of evaluation: plans the reads of all jobs, shares them, and passes each result on."""

import logging
import math
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import groupby

import anyio
from anyio import to_thread
from spanhouse_detection.compare.question import UNUSUAL_GAUGE
from spanhouse_query.interface.metric_sources import match_groups
from spanhouse_query.interface.promql import EventLoopCaller, WorkerCancelled, run_in_worker
from spanhouse_query.interface.series import Matrix, Selector, Steps
from spanhouse_query.interface.tenant_data import Reader, TenantQueries, check_deadline, limit_computation
from spanhouse_runtime.units import SECOND_MS
from spanhouse_storage import QueryTimeout, StoreError, StoreUnavailable

from spanhouse_alerting.evaluation.alert_tracker import AlertTracker, Observation
from spanhouse_alerting.evaluation.catalogue import Catalogue
from spanhouse_alerting.evaluation.expression import Expression
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.label_index import LabelIndex, filter_in_worker
from spanhouse_alerting.evaluation.language import find_language, has_two_languages
from spanhouse_alerting.evaluation.memory_series import apply_to_alerts
from spanhouse_alerting.evaluation.missing_data import MissingData
from spanhouse_alerting.evaluation.options import EvaluationOptions
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS, describe_error, evaluate_expression
from spanhouse_alerting.evaluation.read import Read
from spanhouse_alerting.evaluation.recorders import MemoryRecorder, StoreRecorder
from spanhouse_alerting.evaluation.relabeled import create_previous_check
from spanhouse_alerting.evaluation.results import Inputs, RuleResult
from spanhouse_alerting.evaluation.rule_set import ALERTS, PreparedRule, RuleSet, selected_alert_name
from spanhouse_alerting.evaluation.shared_reads import SharedReader
from spanhouse_alerting.evaluation.status import RuleStatus
from spanhouse_alerting.evaluation.unusual import UnusualReader
from spanhouse_alerting.evaluation.waiting import Wait
from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.templates import TemplateError, expand_rule_template

logger = logging.getLogger("spanhouse.alerts")

_BATCH_SIZE = 1000
"""Jobs whose series are in memory at the same time."""
_MAX_STEPWISE_SECONDS = 10.0
"""For how long a stage makes up instants one by one, which delays all alerts of the round."""


@dataclass(slots=True)
class Round:
    """The evaluation of some jobs. recorder: None keeps recorded series in memory. failing: see SharedReader.

    statuses: the last one of each rule by its id, also of those that are not due. The round updates them.
    """

    queries: TenantQueries
    now: int
    options: EvaluationOptions
    rules: RuleSet
    alerts: AlertTracker
    recorder: StoreRecorder | None = None
    failing: set[Selector] = field(default_factory=set)
    unusual: UnusualReader = field(default_factory=UnusualReader)
    statuses: dict[str, RuleStatus] = field(default_factory=dict)
    _reader: SharedReader | None = None
    _memory: MemoryRecorder = field(default_factory=MemoryRecorder)
    _template_queries: dict[tuple[str, int], list[tuple[Labels, float]] | str] = field(default_factory=dict)

    async def run(self, jobs: Sequence[Job]) -> None:
        """Evaluate the jobs, which gives each a status. Raises StoreError if no rule can be evaluated."""
        for rule in (job.rule for job in jobs if has_two_languages(job.rule.definition.expr)):
            await self._choose_language(rule)
        # Neighbours read the same metrics.
        ordered = sorted(jobs, key=lambda job: (job.rule.stage, job.rule.names or ()))
        for _, of_stage in groupby(ordered, key=lambda job: job.rule.stage):
            stage = list(of_stage)
            await self._run_stage(stage, jobs)
            self.statuses |= {job.rule.id: job.status for job in stage}

    async def _run_stage(self, stage: Sequence[Job], all_jobs: Sequence[Job]) -> None:
        """Evaluate jobs that do not read each other.

        A rule such as `total = total + new` needs its result for 12:01 to compute 12:02. So it takes one instant at a
        time. A rule that reads its own alerts is evaluated again after each instant at which they may change. If time
        runs out, the other instants wait for the next round, and so do the rules that read these.
        """
        await self._run_jobs(stage, all_jobs)
        deadline = time.monotonic() + _MAX_STEPWISE_SECONDS
        while unfinished := [job for job in stage if job.later and job.can_continue]:
            if time.monotonic() >= deadline:
                for job in unfinished:
                    job.status = replace(job.status, waits_since=job.later.start if job.later else None)
                return
            for job in unfinished:
                job.resume()
            await self._run_jobs(unfinished, all_jobs)

    async def _run_jobs(self, jobs: Sequence[Job], all_jobs: Sequence[Job]) -> None:
        reader = self._reader = self._reader or await self._open_reader(all_jobs)
        for job in jobs:
            # In a replay, a rule reads the stored series of its metric if there are any.
            if job.rule.reads_own_series and (self.recorder or job.rule.definition.record not in reader.catalogue):
                job.keep_first(1)
        recorded: dict[Job, RuleResult] = {}
        for first in range(0, len(jobs), _BATCH_SIZE):
            batch, reads = await to_thread.run_sync(self._plan, jobs[first : first + _BATCH_SIZE], reader.catalogue)
            if batch:
                results = await reader.read_all(reads)
                # Each job has its own time limit. This budget only tells the thread of a cancellation.
                with self.queries.context(self.now, seconds=math.inf) as context:
                    evaluate = partial(self._evaluate_all, batch, reader, results, context.reader)
                    recorded |= await run_in_worker(evaluate)
        if await self._record(recorded) and any(job.rule.definition.record not in reader.catalogue for job in recorded):
            self._reader = None

    async def _choose_language(self, rule: PreparedRule) -> None:
        """Set the expression of a rule. After an error, such as for too many series, it keeps its language."""
        expr, groups = rule.definition.expr, (group.definition for group in self.rules.groups.values())
        with suppress(*QUERY_ERRORS), self.queries.context(self.now) as context, anyio.fail_after(self._max_seconds):
            rule.expression, rule.plan = Expression.parse(expr, await find_language(context, expr, groups)), None

    async def _open_reader(self, jobs: Sequence[Job]) -> SharedReader:
        rules = self.rules.with_dependencies(job.rule for job in jobs)  # MissingData may evaluate them
        names = {name for rule in rules for name in rule.names or ()}
        names |= {record for rule in rules if (record := rule.definition.record)}
        has_patterns = any(rule.names is None for rule in rules)
        with self.queries.context(self.now) as context, anyio.fail_after(self._max_seconds):
            catalogue = await Catalogue.read(context, None if has_patterns else names)
            self.unusual.rows.newest = catalogue.ends["traces"] / SECOND_MS
            return SharedReader(self.queries, catalogue, self.now, self.failing)

    @property
    def _max_seconds(self) -> float:
        return self.queries.store.queries.limits.seconds

    def _is_in_memory(self, name: str) -> bool:
        return name == ALERTS or name in self._memory

    def _environment_of(self, job: Job) -> str:
        return self.rules.groups[job.rule.group].definition.environment

    def _plan(self, jobs: Sequence[Job], catalogue: Catalogue) -> tuple[list[Job], list[Read]]:
        """Return the jobs that may have an effect, and their reads. Finish the others."""
        remaining: list[Job] = []
        reads: dict[Read, None] = {}
        for job in jobs:
            rule, names = job.rule, job.rule.names
            needs_data = not isinstance(rule.expression, str) and rule.expression.needs_data
            has_data = names is None or any(name in catalogue or self._is_in_memory(name) for name in names)
            if needs_data and not has_data and not self.alerts.has_alerts(rule) and not self._inherit_waits(job):
                job.finish("no data")
                continue
            remaining.append(job)
            if self._environment_of(job):  # shared reads are of all environments
                continue
            with limit_computation(self.queries.tenant, self._max_seconds):
                shared = (read for read in job.plan() if read.selector.metric_name != UNUSUAL_GAUGE)
                reads |= {read: None for read in shared if not self._is_in_memory(read.selector.metric_name)}
        return remaining, list(reads)

    def _evaluate_all(
        self,
        jobs: Sequence[Job],
        reader: SharedReader,
        results: Mapping[Read, Matrix | Exception],
        store: Reader,
        call: EventLoopCaller,
    ) -> dict[Job, RuleResult]:
        """Evaluate jobs in a worker thread, and return the results of the recording rules."""
        waits: defaultdict[Job, list[Wait]] = defaultdict(list)

        def fetch(job: Job, read: Read) -> Matrix:
            matrix = fetch_series(job, read)
            if calls := reader.inexact_calls.get(read):
                waits[job].append(Wait.for_calls(calls, self.now))
            return matrix

        def fetch_series(job: Job, read: Read) -> Matrix:
            name, environment = read.selector.metric_name, self._environment_of(job)
            if environment and name != UNUSUAL_GAUGE and not self._is_in_memory(name):
                return call(partial(reader.read, read, environment))
            if (result := results.get(read)) is not None:
                if isinstance(result, Exception):
                    raise result
                return result
            if name == UNUSUAL_GAUGE:
                alerts = self.alerts.list_alerts(job.rule)
                queries = replace(self.queries, environment=environment)
                read_gauge = partial(self.unusual.read, queries, self.now, job.rule, alerts, read)
                matrix, reader.inexact_calls[read] = call(read_gauge)
                return matrix
            if not self._is_in_memory(name):
                return call(partial(reader.read, read))  # such a read depends on the result of another one
            if name == ALERTS:
                alert_name = selected_alert_name(read.selector)
                episodes = [alert for alert in self.alerts.episodes() if alert_name in ("", alert.name)]
                if job.rule.is_builtin:  # these compare alerts with series, by their labels
                    episodes = [replace(alert, labels=labels) for alert in episodes for labels in alert.series]
                matrix = apply_to_alerts(episodes, read.query, job.instants.step, job.offset)
            else:
                matrix = self._memory.read(name, read.query)
            return LabelIndex(matrix.labels, filter_in_worker(store, call)).select(matrix, read.selector, read.grouping)

        def match(texts: Sequence[str], expression: str) -> Sequence[Sequence[str] | None]:
            return call(partial(match_groups, store, texts, expression))

        def evaluate(job: Job) -> tuple[RuleResult, Inputs | None]:
            with limit_computation(self.queries.tenant, self._max_seconds):
                return job.evaluate(partial(fetch, job), match, partial(self._expand, call, job))

        missing_data = MissingData(self.rules, self.options, evaluate)
        recorded = {}
        for job in jobs:
            check_deadline()
            try:
                whole_result, inputs = evaluate(job)
                if job.rule.reads_own_alerts:
                    job.keep_first(self.alerts.count_steps_to_change(job, whole_result))
                    whole_result = whole_result.first_steps(job.instants.count)
                wait = min((*waits[job], *self._inherit_waits(job)), default=None)
                if not (result := job.postpone(wait, whole_result)):
                    continue
                if job.rule.definition.record:
                    recorded[job] = result
                else:
                    is_missing = partial(missing_data.is_missing, inputs)
                    expand, was_true = partial(self._expand, call, job), create_previous_check(job, evaluate)
                    self.alerts.observe(Observation(job, result, is_missing, was_true, expand))
            except StoreUnavailable, WorkerCancelled:
                raise
            except Exception as error:  # of any kind, because it must not affect other rules
                _fail(job, error)
                if self.recorder is None:  # a replay shows only the last status
                    job.later = None
        return recorded

    def _inherit_waits(self, job: Job) -> list[Wait]:
        """Return the waits for the rules whose series or alerts a job reads."""
        waits = []
        for writer in self.rules.named_inputs(job.rule):
            group = self.rules.groups[writer.group].definition
            offset = self.options.offset_of(group) if writer.definition.record else job.offset  # see apply_to_alerts
            if (status := self.statuses.get(writer.id)) and (wait := Wait.for_rule(status, offset)):
                waits.append(wait)
        return waits

    async def _record(self, results: Mapping[Job, RuleResult]) -> bool:
        """Make the results of recording rules readable, and return whether the store has changed."""
        if self.recorder is None:
            await to_thread.run_sync(self._memory.record, results)
            return False
        try:
            return await self.recorder.record(results)
        except StoreUnavailable:
            raise
        except StoreError as error:
            for job in results:
                _fail(job, error)
            return False

    def _expand(self, call: EventLoopCaller, job: Job, text: str, labels: Labels, value: float, step: int) -> str:
        """Expand a template. As in Prometheus, an error becomes its text, so that the alert is not lost."""
        if "{{" not in text:
            return text
        at = job.instants.start + step * job.instants.step - job.offset
        try:
            return expand_rule_template(
                text,
                self.unusual.add_details(job.rule, labels, at),
                value,
                external_labels=self.options.external_labels,
                external_url=self.options.external_url,
                query=partial(self._query, call, at),
                now=at,
            )
        except TemplateError as error:
            return f"<error expanding template: {error}>"

    def _query(self, call: EventLoopCaller, at: int, expr: str) -> list[tuple[Labels, float]]:
        if (expr, at) not in self._template_queries:
            try:
                matrix = call(partial(evaluate_expression, self.queries, expr, Steps.at(at), self.now))
                values = matrix.nan_filled[:, 0].tolist()
                self._template_queries[expr, at] = list(zip(matrix.labels, values, strict=True))
            except QUERY_ERRORS as error:
                self._template_queries[expr, at] = describe_error(error)
        if isinstance(result := self._template_queries[expr, at], str):
            raise TemplateError(result)
        return result


def _fail(job: Job, error: Exception) -> None:
    if not isinstance(error, QUERY_ERRORS):
        logger.error("cannot evaluate the rule %s", job.rule.definition.name, exc_info=error)
    job.finish("error", describe_error(error))
    job.status = replace(job.status, waits_since=job.waits_since)
    job.has_timed_out = isinstance(error, TimeoutError | QueryTimeout)
