"""Rules on samples that a test stores. Times are minutes after START."""

from spanhouse_alerting.evaluation.evaluator import EvaluationOptions, RuleEvaluator
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.tenant_queries import TenantQueries

from tests.alerting.clock import NOON

MINUTE = 60_000
HOUR = 60 * MINUTE
START = NOON


def at(minute):
    return START + round(minute * MINUTE)


def minute_of(instant):
    return None if instant is None else (instant - START) / MINUTE


def group(*rules, **fields):
    return RuleGroup.model_validate({"name": "shop", "interval": "1m", "rules": rules, **fields})


def series(name, values, **labels):
    """Return a sample for each minute. values: as in promtool's tests, with `_` for a gap and `stale`."""
    return [
        ({"__name__": name, **labels}, at(minute), None if value == "stale" else float(value))
        for minute, value in enumerate(values.split())
        if value != "_"
    ]


def episode(alert):
    return minute_of(alert.active_at), minute_of(alert.fired_at), minute_of(alert.resolved_at)


class Scenario:
    """A tenant whose leader commits all that the evaluator returns. versions: of all alerts, as committed."""

    def __init__(self, store, tenant, **options):
        self.queries = TenantQueries(store, tenant, QueryConfig(computed_metrics=COMPUTED_METRICS))
        self.options = EvaluationOptions(**{"query_offset": 0, **options})
        self.state = TenantState()
        self.groups = {}
        self.versions = []
        self.restart()

    def restart(self):
        self.evaluator = RuleEvaluator(self.queries, monotonic=lambda: 0.0)

    async def store(self, *all_series):
        samples = [sample for samples in all_series for sample in samples]
        await store_series(self.queries.store, self.queries.tenant, samples)

    async def evaluate(self, *minutes):
        """Evaluate and commit at these times, and return the records."""
        records = []
        for minute in minutes:
            self.state.remove_expired(at(minute))
            changes = await self.evaluator.evaluate(self.groups, self.state, at(minute), self.options)
            self.state.apply(changes)
            records += changes
        self.versions += [record for record in records if isinstance(record, Alert)]
        return records

    def alerts(self, name):
        """Return the last version of each episode of the alerts with a name."""
        return list({(alert.key, alert.active_at): alert for alert in self.versions if alert.name == name}.values())

    def episodes(self, name):
        return [episode(alert) for alert in self.alerts(name)]

    def rules(self, key="shop"):
        return {rule.name: rule for rule in self.evaluator.statuses[key].rules}
