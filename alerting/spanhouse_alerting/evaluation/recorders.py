"""Destinations of the series of recording rules: the store, or memory during a replay."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np
from spanhouse_query.interface.series import Matrix, Steps, WindowQuery, identity, merge_duplicates
from spanhouse_query.interface.tenant_data import TenantQueries

from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.memory_series import apply_to_series
from spanhouse_alerting.evaluation.recording import Sample, store_series
from spanhouse_alerting.evaluation.results import FALSE, RuleResult
from spanhouse_alerting.records.alert import Labels


class StoreRecorder:
    """Stores series, and ends those that a rule no longer returns with a staleness marker.

    If a series ends just when the leader changes, it remains visible for five minutes.
    """

    def __init__(self, queries: TenantQueries) -> None:
        self._queries = queries
        self.last_series: dict[str, Sequence[Labels]] = {}

    async def record(self, results: Mapping[Job, RuleResult]) -> bool:
        """Store the results, and return whether there was anything to store. Raises StoreError."""
        if not any(result.outputs or self.last_series.get(job.rule.id) for job, result in results.items()):
            return False
        await store_series(self._queries.store, self._queries.tenant, self._samples(results))
        for job, result in results.items():
            self.last_series[job.rule.id] = [output.labels for output in result.outputs if output.rows[-1] != FALSE]
        return True

    async def end_series(self, ends: Mapping[str, int]) -> None:
        """End the series of rules that no longer exist. ends: the times by rule id. Raises StoreError."""
        markers = [(labels, at, None) for rule_id, at in ends.items() for labels in self.last_series[rule_id]]
        if markers:
            await store_series(self._queries.store, self._queries.tenant, markers)
        for rule_id in ends:
            del self.last_series[rule_id]

    def _samples(self, results: Mapping[Job, RuleResult]) -> Iterator[Sample]:
        ends = {}
        for job, result in results.items():
            times = job.steps.instants.tolist()
            previous = {identity(labels): labels for labels in self.last_series.get(job.rule.id, ())}
            for output in result.outputs:
                exists = previous.pop(key := identity(output.labels), None) is not None
                for step, row in enumerate(output.rows.tolist()):
                    if row >= 0:
                        yield output.labels, times[step], result.matrix.values[row, step]
                    elif row == FALSE and exists:
                        ends[key, times[step]] = output.labels
                    exists = row != FALSE
            ends |= {(key, times[0]): labels for key, labels in previous.items()}
        # Another rule may continue a series.
        for job, result in results.items() if ends else ():
            for output in result.outputs:
                key = identity(output.labels)
                for at in job.steps.instants[output.rows >= 0].tolist():
                    ends.pop((key, at), None)
        yield from ((labels, at, None) for (_, at), labels in ends.items())


class MemoryRecorder:
    """Keeps series in memory, where they hide the stored series of the same metric."""

    def __init__(self) -> None:
        self._series: defaultdict[str, dict[Job, tuple[Matrix, Steps]]] = defaultdict(dict)

    def record(self, results: Mapping[Job, RuleResult]) -> None:
        """Add the results of jobs. A job that comes again continues its series."""
        for job, result in results.items():
            by_job, steps = self._series[job.rule.definition.record], job.instants.offset(job.offset)
            earlier, earlier_steps = by_job.get(job, (Matrix.empty(0), steps))
            rows, columns = earlier.shape
            labels = [*earlier.labels, *(output.labels for output in result.outputs)]
            matrix = Matrix.blank(labels, columns + steps.count)
            matrix.values[:rows, :columns], matrix.present[:rows, :columns] = earlier.values, earlier.present
            for row, output in enumerate(result.outputs, rows):
                present = np.flatnonzero(output.rows >= 0)
                matrix.values[row, columns + present] = result.matrix.values[output.rows[present], present]
                matrix.present[row, columns + present] = True
            by_job[job] = merge_duplicates(matrix), replace(steps, start=earlier_steps.start)

    def __contains__(self, name: str) -> bool:
        return name in self._series

    def read(self, name: str, query: WindowQuery) -> Matrix:
        matrices = [apply_to_series(matrix, steps, query) for matrix, steps in self._series[name].values()]
        return merge_duplicates(Matrix.concatenate(matrices, query.steps.count))
