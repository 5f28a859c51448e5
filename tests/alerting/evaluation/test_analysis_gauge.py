"""Rules and queries on the gauge `spanhouse_analyze`."""

import json

import pytest
from spanhouse_alerting.configuration.check import FileContents
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.rules.threshold import find_threshold
from spanhouse_query.analyze import gauge
from spanhouse_query.interface.promql import BadExpression
from spanhouse_query.interface.series import Steps

from tests.alerting.evaluation.scenario import MINUTE, at, episode, group
from tests.query.service import Service
from tests.support.customers import customer_requests
from tests.support.logs import ERROR, INFO, logs_request, record, store_logs

pytestmark = pytest.mark.anyio

FILTER = json.dumps('operation = "SELECT"\nand operation !~ "\\\\d"')
TIME = f'spanhouse_analyze{{measure="sum(duration)", group_by="root.tenant.id", q={FILTER}}}'


@pytest.fixture(scope="module")
def tenant(store, tmp_path_factory):
    traffic = [
        customer_requests(at(0.5) * 10**6, ("acme", 300), ("", 20), (None, 10)),
        customer_requests(at(2.5) * 10**6, ("acme", 400)),
    ]
    Service(store, None, tmp_path_factory.mktemp("gauge")).feed(traffic, tenant="gauge", received_at=at(3) * 10**6)
    lines = [record("line", at=at(0.5) * 10**6, severity=severity) for severity in (INFO, ERROR, ERROR)]
    store_logs(store, logs_request({"web": lines}), tenant="gauge", received_at=at(1) * 10**6)
    return "gauge"


async def query(scenario, expr, steps):
    matrix = await evaluate_expression(scenario.queries, expr, steps, at(20))
    values = [[round(float(value), 6) if value == value else None for value in row] for row in matrix.nan_filled]
    return {labels.get("root_tenant_id"): row for labels, row in zip(matrix.labels, values, strict=True)}


@pytest.mark.slow
async def test_alert_resolves_when_its_group_disappears_also_in_a_replay(scenario):
    scenario.groups["shop"] = rules = group(
        {"alert": "Slow", "expr": f"{TIME} > 0.35"},
        {"alert": "Silent", "expr": 'spanhouse_analyze{window="1m"} < 1'},
        {"alert": "Logs", "expr": 'spanhouse_analyze{signal="logs", group_by="severity"} == 2'},
    )

    await scenario.evaluate(1, 2, 3, 6, 8)
    replayed = await replay(scenario.queries, rules, at(1), at(8), at(20), scenario.options)

    assert [rule.error for rule in scenario.rules().values()] == [""] * 3
    (alert,) = scenario.alerts("Slow")
    assert (episode(alert), alert.resolution, alert.labels["root_tenant_id"]) == ((3, 3, 8), "recovered", "acme")
    assert [episode(alert) for alert in replayed.alerts if alert.name == "Slow"] == [(3, 3, 8)]
    assert scenario.episodes("Silent") == [(2, 2, 3), (4, 4, None)]
    assert [alert.labels["exported_severity"] for alert in scenario.alerts("Logs")] == ["error"]


@pytest.mark.slow
async def test_range_query_has_sliding_windows(scenario):
    threshold = find_threshold(f"({TIME}) > 1")  # the chart of an incident uses this text

    assert await query(scenario, threshold.query, Steps(at(0), at(8), MINUTE)) == {
        "acme": [None, 0.3, 0.3, 0.7, 0.7, 0.7, 0.4, 0.4, None],
        '""': [None, *[0.02] * 5, None, None, None],
        None: [None, *[0.01] * 5, None, None, None],
    }


@pytest.mark.slow
async def test_short_steps_repeat_the_latest_sample(scenario):
    values = await query(scenario, TIME, Steps(at(2.25), at(3.75), MINUTE // 4))

    assert values["acme"] == [0.3, 0.3, 0.7, 0.7, 0.7, 0.7, 0.7]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("expr", "value"),
    [
        (f"sum by (service_version) ({TIME})", 0.4),
        (f"sum({TIME} offset 5m)", 0.33),
        (f"max(max_over_time({TIME}[10m:5m]))", 0.7),
    ],
)
async def test_gauge_works_within_expressions(scenario, expr, value):
    assert await query(scenario, expr, Steps.at(at(7))) == {None: [value]}


@pytest.mark.slow
async def test_too_many_groups_are_an_error_of_the_rule(scenario, monkeypatch):
    monkeypatch.setattr(gauge, "_MAX_GROUPS", 2)
    scenario.groups["shop"] = group({"alert": "Slow", "expr": f"{TIME} > 0"})

    await scenario.evaluate(1)

    assert "has 3 groups in this time range, but at most 2" in scenario.rules()["Slow"].error
    assert scenario.alerts("Slow") == []


@pytest.mark.parametrize(
    ("expr", "advice"),
    [
        ('spanhouse_analyze{http_route="/"}', "put conditions in q"),
        ('spanhouse_analyze{service=~"a.*"}', "each once with ="),
        ('spanhouse_analyze{q="a" or q="b"}', "each once with ="),
        ('spanhouse_analyze{window="5s"}', "from 1m to 1d"),
        ('spanhouse_analyze{signal="metrics"}', "'spans' or 'logs'"),
        ('spanhouse_analyze{measure="most"}', "most is no measure"),
        ('spanhouse_analyze{q="retries in 5"}', "at position"),
        ('spanhouse_analyze{group_by="a.b,a_b"}', "the same label"),
        ("rate(spanhouse_analyze[5m])", "subquery"),
    ],
)
async def test_invalid_selector_gets_advice(scenario, expr, advice):
    with pytest.raises(BadExpression, match=advice):
        await query(scenario, expr, Steps.at(at(1)))


def test_check_knows_the_gauge(tmp_path):
    path = tmp_path / "rules.yaml"
    path.write_text(f"groups:\n- name: shop\n  rules:\n  - alert: Slow\n    expr: '{TIME} > 2'\n")
    contents = FileContents()
    contents.read(path)
    assert [*contents.find_problems(), *contents.find_missing_metrics([])] == []
