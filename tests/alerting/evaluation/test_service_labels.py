"""Alerts get the team and environment of their service, and those of 0.4.0 continue without them."""

import pytest
from spanhouse_alerting.commits.encoding import RecordDecoder, encode_record
from spanhouse_alerting.evaluation import service_labels
from spanhouse_alerting.files.simple_rule import SimpleRule
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.rules import builtin_groups
from spanhouse_storage.migrations.one_layout.alert_series import cover_series

from tests.alerting.evaluation.scenario import Scenario, at, group
from tests.migrations.old_records import read_versions, run_steps, store_record
from tests.query.service import Service
from tests.support.request_kinds import proxy_span
from tests.support.spans import CLIENT, MILLISECOND, SERVER, key_values, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

GROUP = "builtin;services"
RULES = {rule.name: rule for own in builtin_groups().values() for rule in own.rules}


class Shop(Scenario):
    def __init__(self, store, tenant, folder, **options):
        super().__init__(store, tenant, **options)
        self.service = Service(store, None, folder)

    def send(self, minutes, environment="", *, service="pay", create=None, fails=True, **resource):
        """Store 30 requests in each minute."""
        create = create or (lambda start: span("GET /", kind=SERVER, start=start, error=fails))
        starts = [(at(minute) + index * 2000) * MILLISECOND for minute in minutes for index in range(30)]
        export = request({service: list(map(create, starts))}, environment=environment)
        export.resource_spans[0].resource.attributes.extend(key_values(resource))
        self.service.feed([export], tenant=self.queries.tenant, received_at=starts[-1])

    def use_builtin(self, *names):
        self.groups = {GROUP: group(*(RULES[name].model_dump(by_alias=True, mode="json") for name in names))}

    async def inherit(self, name, state="firing", **labels):
        """Add an alert that 0.4.0 has begun at minute 0, as the migration leaves it."""
        store, tenant = self.queries.store, self.queries.tenant
        labels = {"alertname": name, **RULES[name].labels, **labels}
        times = {"active_at": at(0), "fired_at": at(0) if state == "firing" else None}
        alert = Alert(labels=labels, state=state, **times, group=GROUP, rule="a-b", incident="i")
        await store_record(store, tenant, alert, without=["coverage"])
        await run_steps(store, cover_series)
        self.state.apply((await read_versions(store, tenant, Alert))[-1:])

    async def active(self, *minutes):
        """Evaluate with a new leader at each minute, and return the labels of the active alerts."""
        for minute in minutes:
            await self.evaluate(minute)
            decoder = RecordDecoder([Alert])
            self.state.apply([decoder.decode("alert", encode_record(own)) for own in self.state[Alert].values()])
            self.restart()
        alerts = [alert for alert in self.state[Alert].values() if alert.state != "resolved"]
        hidden = ("alertname", "severity", "type")
        return [{name: text for name, text in alert.all_labels.items() if name not in hidden} for alert in alerts]


@pytest.fixture
def shop(store, tenant, tmp_path):
    return Shop(store, tenant, tmp_path)


def rule_with(series, **fields):
    expr = "vector(1)"
    for name, value in series.items():
        expr = f'label_replace({expr}, "{name}", "{value}", "", "")'
    return {"alert": "A", "expr": expr, **fields}


async def test_alerts_get_the_explicit_team_and_the_only_environment(shop):
    shop.send([0], "production", service="pay", team="money")
    shop.send([0], "production", service="web", owner="front")
    shop.send([0], "staging", service="web")
    shop.send([0], service="mail", **{"service.namespace": "tools"})
    pay = {"team": "money", "environment": "production"}
    cases = [
        ({"service": "pay"}, {}, pay),
        ({"service_name": "pay"}, {}, pay),
        ({"job": "shop/pay"}, {}, pay),
        ({"service": "web"}, {}, {"team": "front"}),
        ({"service": "mail"}, {}, {}),
        ({"client": "web", "server": "pay"}, {}, {"team": "money"}),
        ({"client": "pay", "server": "postgresql:books"}, {}, pay),
        ({"service": "pay", "team": "own"}, {}, {"environment": "production"}),
        ({"service": "pay", "case": "rule"}, {"team": "", "environment": "live"}, {}),
    ]
    shop.groups = {"shop": group(*(rule_with(series, labels=labels) for series, labels, _ in cases))}

    await shop.evaluate(1)

    assert [alert.service_labels for alert in shop.versions] == [added for _, _, added in cases]


async def test_alert_gets_the_team_of_its_own_environment(shop):
    teams = {"production": "money", "staging": "testers"}
    for environment, team in teams.items():
        shop.send([0], environment, team=team)
    shop.groups = {"shop": group(*(rule_with({"service": "pay", "environment": name}) for name in teams))}

    await shop.evaluate(1)

    assert {alert.labels["environment"]: alert.service_labels["team"] for alert in shop.versions} == teams


async def test_external_labels_win(store, tenant, tmp_path):
    shop = Shop(store, tenant, tmp_path, external_labels={"team": "platform"})
    shop.send([0], team="money")
    shop.groups = {"shop": group(rule_with({"service": "pay"}))}
    assert await shop.active(1) == [{"service": "pay", "team": "platform"}]


async def test_alert_keeps_its_team_until_it_resolves_and_reads_it_only_once(shop, monkeypatch):
    reads, read = [], service_labels.read_recent_ownership
    monkeypatch.setattr(service_labels, "read_recent_ownership", lambda reader: reads.append(1) or read(reader))
    rule = SimpleRule(name="Errors", measure="error_rate", threshold=0.5, window="1m")
    shop.groups = {"shop": rule.rule_group()}
    shop.send([0], team="money")
    assert await shop.active(1) == [{"service": "pay", "team": "money"}]

    shop.send([1, 2], team="billing")
    assert (await shop.active(2, 3), len(reads)) == ([{"service": "pay", "team": "money"}], 1)

    shop.send([3], team="billing", fails=False)
    assert (await shop.active(4), len(reads)) == ([], 1)
    shop.send([4], team="billing")
    assert await shop.active(5) == [{"service": "pay", "team": "billing"}]


@pytest.mark.parametrize("others", [(), ("staging",), ("",)])
@pytest.mark.parametrize("catches_up", [False, True])
async def test_inherited_alert_continues_and_a_new_environment_gets_its_own(shop, others, catches_up):
    shop.use_builtin("ServiceFailing")
    shop.send([0, 0], "production", team="money")
    for environment in others:
        shop.send(range(9), environment)
    await shop.inherit("ServiceFailing", service="pay")
    assert await shop.active(1) == [{"service": "pay"}]
    shop.send(range(1, 9), "production", team="money")
    shop.send([4, 5], "test")

    expected = [{"service": "pay"}, {"service": "pay", "environment": "test", "team": "money"}]
    assert await shop.active(*([6] if catches_up else range(2, 7))) == expected
    assert (shop.episodes("ServiceFailing"), shop.alerts("ServiceFailing")[0].incident) == (
        [(0, 0, None), (5, 5, None)],
        "i",
    )
    for environment in ("production", *others):
        shop.send([9, 10, 11], environment, fails=False)
    shop.send([12], "production")
    await shop.active(12)
    assert await shop.active(13) == [{"service": "pay", "environment": "production", "team": "money"}]


async def test_inherited_alert_without_an_environment_takes_none_that_fails_later(shop):
    shop.use_builtin("ServiceFailing")
    shop.send(range(4))
    await shop.inherit("ServiceFailing", service="pay")
    shop.send([3], "staging")
    assert await shop.active(1, 4) == [{"service": "pay"}, {"service": "pay", "environment": "staging"}]


async def test_pending_alert_keeps_its_start_and_suppresses_that_of_its_service(shop):
    def create(duration):
        return lambda start: span("GET /", kind=SERVER, start=start, duration=duration * MILLISECOND)

    shop.use_builtin("OperationSlow", "ServiceSuddenlySlow")
    shop.send(range(-10, 0), "production", create=create(10))
    await shop.inherit("OperationSlow", "pending", service="pay", span_name="GET /")
    shop.send(range(4), "production", create=create(100))

    assert await shop.active(1, 2, 3, 4) == [{"service": "pay", "span_name": "GET /"}]
    assert shop.episodes("OperationSlow") == [(0, 1, None)]
    assert not any(alert.fired_at for alert in shop.alerts("ServiceSuddenlySlow"))


async def test_inherited_alert_that_depends_on_itself_continues(shop):
    shop.use_builtin("TrafficCollapsed")
    shop.send(range(-70, -8), "production")
    await shop.inherit("TrafficCollapsed", service="pay")
    assert await shop.active(1, 2) == [{"service": "pay"}]
    assert not shop.versions[-1].missing_since


async def test_inherited_alert_of_a_sidecar_stands_for_its_workload(shop):
    def create(start):
        return proxy_span("cart", SERVER, start, fails=True)

    shop.use_builtin("ServiceFailing")
    shop.send([0], "production", service="cart.shop", create=create)
    await shop.inherit("ServiceFailing", service="cart.shop")
    await shop.active(1)
    shop.send(range(1, 9), "production", service="cart.shop", create=create)
    assert await shop.active(3, 9) == [{"service": "cart.shop"}]


async def test_inherited_alert_of_calls_continues(shop):
    def create(start):
        return span(kind=CLIENT, start=start, error=True, attributes={"db.system": "redis"})

    shop.use_builtin("DependencyFailing")
    shop.send([0], "production", create=create)
    shop.send([0], "staging")
    await shop.inherit("DependencyFailing", client="pay", server="redis")
    shop.send(range(1, 8), "production", create=create)
    assert await shop.active(1, 2, 8) == [{"client": "pay", "server": "redis"}]
