"""A tenant on a real store, whose analyses and rules run at the times that a test chooses."""

from pydantic import TypeAdapter
from spanhouse_alerting.analysis import RECORD_TYPES, Insight, run_analyses
from spanhouse_alerting.analysis.base import DELAY, STEP
from spanhouse_alerting.evaluation.evaluator import EvaluationOptions, RuleEvaluator
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.series import Steps

from tests.alerting.clock import NOON
from tests.query.service import Service, fresh_tenant
from tests.support.spans import request

END = NOON
"""The end of a step. The store accepts only times near the present."""
NOW = END + DELAY
_ADAPTERS = {record_type: TypeAdapter(record_type) for record_type in RECORD_TYPES}


class Tenant:
    def __init__(self, store, directory):
        self.queries = TenantQueries(store, fresh_tenant())
        self.state = TenantState()
        self._service = Service(store, None, directory)

    def add_spans(self, spans):
        self._service.feed([request(spans)], tenant=self.queries.tenant)

    async def add_series(self, labels, values, *, end=END, step=STEP):
        samples = [(labels, end - age * step, float(value)) for age, value in enumerate(reversed(values))]
        await store_series(self.queries.store, self.queries.tenant, samples)

    async def analyse(self, now=NOW, *, analyses=(), commits=True, **arguments):
        """Run the analyses that are due. The next run gets only what a new leader would read from the store."""
        records = await run_analyses(self.queries, analyses, state=self.state, now=now, **arguments)
        if commits:
            self.state.apply(_ADAPTERS[type(one)].validate_json(_ADAPTERS[type(one)].dump_json(one)) for one in records)
            self.state.remove_expired(now)
        return records

    async def firing_alerts(self, analysis, now):
        evaluator, groups = RuleEvaluator(self.queries), {analysis.id: analysis.rule_group()}
        self.state.apply(await evaluator.evaluate(groups, self.state, now, EvaluationOptions(query_offset=0)))
        assert [rule.error for rule in evaluator.statuses[analysis.id].rules if rule.error] == []
        return [alert for alert in self.state[Alert].values() if alert.state == "firing"]

    async def values(self, expr, at, by="__name__"):
        matrix = await evaluate_expression(self.queries, expr, Steps.at(at), at)
        return {labels.get(by): value for labels, (value,) in zip(matrix.labels, matrix.values.tolist(), strict=True)}

    def summaries(self, category):
        return sorted(insight.summary for insight in self.state[Insight].values() if insight.category == category)
