import pytest
from spanhouse_alerting.evaluation import round as round_module
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.records.record import PastVersion
from spanhouse_query.interface.promql import BadExpression
from spanhouse_query.metrics.series import Steps

from tests.alerting.evaluation.scenario import at, episode, group, series

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

HIGH = {"alert": "High", "expr": "load > 5"}
COPY = {"record": "shop:load", "expr": "load"}
TICKS = {"record": "shop:ticks", "expr": "(sum(shop:ticks) or vector(0)) + 1"}
HYSTERESIS = {"alert": "Hysteresis", "expr": 'load > 5 or (load > 3 and on () ALERTS{alertname="Hysteresis"})'}
LATEST = [
    {"record": "shop:last", "expr": "max(load) or max(last_over_time(shop:last[3m]))"},
    {"alert": "Last", "expr": "shop:last > 5"},
]


async def values(scenario, expr, minute):
    matrix = await evaluate_expression(scenario.queries, expr, Steps.at(at(minute)), at(minute))
    return matrix.values[:, 0][matrix.present[:, 0]].tolist()


@pytest.mark.parametrize("remaining", [{"shop": group(HIGH)}, {}], ids=["rule", "group"])
async def test_series_of_deleted_recording_rule_ends(scenario, remaining):
    await scenario.store(series("load", "3 3 3"))
    scenario.groups = {"shop": group(HIGH, COPY)}
    await scenario.evaluate(0)
    scenario.groups = remaining
    await scenario.evaluate(1)
    assert [await values(scenario, "shop:load", minute) for minute in (0.5, 1)] == [[3], []]


async def test_new_label_of_recording_rule_raises_no_alert(scenario):
    await scenario.store(series("load", "3 3 3"))
    total = {"alert": "Total", "expr": "sum(shop:load) > 5"}
    scenario.groups = {"shop": group(COPY, total)}
    await scenario.evaluate(0)
    scenario.groups = {"shop": group(COPY | {"labels": {"team": "a"}}, total)}
    await scenario.evaluate(1, 2)
    assert scenario.episodes("Total") == []


async def test_edited_recording_rule_continues_its_series(scenario):
    await scenario.store(series("load", "3 3 3"))
    scenario.groups = {"shop": group(COPY)}
    await scenario.evaluate(0)
    scenario.groups = {"shop": group(COPY | {"expr": "2 * load"})}
    await scenario.evaluate(1)
    assert [await values(scenario, "shop:load", minute) for minute in (0.9, 1)] == [[3], [6]]


@pytest.mark.parametrize("minutes", [(0, 1, 2), (0, 4)], ids=["steady", "catch-up"])
async def test_readers_wait_for_rule_that_reads_itself(scenario, minutes):
    await scenario.store(series("load", "1 9 9 9 9"))
    scenario.groups = {"shop": group(*LATEST)}
    await scenario.evaluate(*minutes)
    assert scenario.episodes("Last") == [(1, 1, None)]


@pytest.mark.parametrize("minutes", [range(8), (0, 7), (7,)], ids=["steady", "catch-up", "new"])
async def test_rule_that_reads_itself_sees_each_of_its_samples(scenario, minutes):
    scenario.groups = {"shop": group(TICKS)}
    await scenario.evaluate(*minutes)
    ticks = [await values(scenario, "shop:ticks", minute) for minute in range(minutes[0], 8)]
    assert ticks == [[number + 1] for number in range(8 - minutes[0])]


@pytest.mark.parametrize("minutes", [range(8), (0, 7), (0, 2, 7)], ids=["steady", "catch-up", "firing before"])
async def test_rule_sees_its_own_alerts_of_the_instant_before(scenario, minutes):
    await scenario.store(series("load", "1 9 4 4 1 4 9 4"))
    scenario.groups = {"shop": group(HYSTERESIS)}
    records = await scenario.evaluate(*minutes)
    assert scenario.episodes("Hysteresis") == [(1, 1, 4), (6, 6, None)]
    if minutes == (0, 7):
        assert [record.at for record in records if isinstance(record, PastVersion)] == [at(1), at(4), at(6)]


async def test_next_leader_repeats_no_instant_of_a_rule_that_reads_itself(scenario):
    scenario.groups = {"shop": group(TICKS)}
    await scenario.evaluate(0, 1, 2)
    scenario.restart()
    await scenario.evaluate(3)
    assert await values(scenario, "shop:ticks", 3) == [4]


async def test_rule_that_reads_itself_continues_in_the_next_round_if_time_runs_out(scenario, monkeypatch):
    scenario.groups = {"shop": group(TICKS, {"alert": "Many", "expr": "shop:ticks > 3"})}
    await scenario.evaluate(0)
    with monkeypatch.context() as patch:
        patch.setattr(round_module, "_MAX_STEPWISE_SECONDS", 0)
        await scenario.evaluate(4)
    assert await values(scenario, "shop:ticks", 4) == [2]
    await scenario.evaluate(5)
    assert (await values(scenario, "shop:ticks", 5), scenario.episodes("Many")) == ([6], [(3, 3, None)])


async def test_replay_waits_for_rule_that_reads_itself(scenario):
    await scenario.store(series("load", "1 9 9 9 9"))
    result = await replay(scenario.queries, group(*LATEST), at(0), at(4), at(4), scenario.options)
    assert [episode(alert) for alert in result.alerts] == [(1, 1, None)]


async def test_replay_passes_the_series_of_a_rule_to_its_next_instant(scenario):
    rules = group(TICKS, {"alert": "Many", "expr": "sum_over_time(shop:ticks[3m]) == 2 + 3 + 4"})
    result = await replay(scenario.queries, rules, at(0), at(6), at(6), scenario.options)
    assert [episode(alert) for alert in result.alerts] == [(3, 3, 4)]


async def test_replay_reads_the_stored_series_of_the_metric_that_a_rule_records(scenario):
    await scenario.store(series("load", "1 9 9 1", host="a"))
    rules = group({"record": "load", "expr": 'sum(load{host!=""})'}, {"alert": "Total", "expr": 'load{host=""} > 5'})
    result = await replay(scenario.queries, rules, at(0), at(3), at(3), scenario.options)
    assert [episode(alert) for alert in result.alerts] == [(1, 1, 3)]


async def test_replay_passes_the_alerts_of_a_rule_to_its_next_instant(scenario):
    await scenario.store(series("load", "1 9" + " 4" * 20 + " 1 4 9 4"))
    result = await replay(scenario.queries, group(HYSTERESIS), at(0), at(25), at(25), scenario.options)
    assert [episode(alert) for alert in result.alerts] == [(1, 1, 22), (24, 24, None)]


async def test_replay_reports_an_error_at_one_instant_of_a_rule_that_reads_itself(scenario):
    await scenario.store(series("load", "1 9 1 1", host="a"), series("load", "1 9 1 1", host="b"))
    rule = TICKS | {"expr": f"{TICKS['expr']} or vector(1) * on () (load > 5)"}
    result = await replay(scenario.queries, group(rule), at(0), at(3), at(3), scenario.options)
    assert [status.health for status in result.rules] == ["error"]


async def test_replay_refuses_a_range_that_it_cannot_finish_step_by_step(scenario, monkeypatch):
    monkeypatch.setattr(round_module, "_MAX_STEPWISE_SECONDS", 0)
    with pytest.raises(BadExpression, match=r"shop:ticks reads its own results.* 4 instants; use a shorter range"):
        await replay(scenario.queries, group(TICKS), at(0), at(4), at(4), scenario.options)


async def test_chain_of_groups_in_reverse_order_catches_up(scenario):
    await scenario.store(series("c0", "0 0 9 9 0 0"))
    rules = [*({"record": f"c{n + 1}", "expr": f"c{n}"} for n in range(4)), {"alert": "End", "expr": "c4 > 5"}]
    scenario.groups = {f"g{n}": group(rule) for n, rule in enumerate(reversed(rules))}
    await scenario.evaluate(0, 5)
    assert scenario.episodes("End") == [(2, 2, 4)]
