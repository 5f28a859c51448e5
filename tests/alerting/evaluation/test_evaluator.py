import math
from dataclasses import replace

import pytest
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.evaluation.status import GroupStatus
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.series import Steps

from tests.alerting.evaluation.scenario import Scenario, at, episode, group, minute_of, series
from tests.support.statements import record_statements

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

HIGH = {"alert": "High", "expr": "load > 5"}


async def test_alert_fires_at_the_same_instant_after_ten_minutes_without_leader(store, tenant):
    steady, interrupted = Scenario(store, tenant), Scenario(store, tenant)
    await steady.store(series("load", "0 0 " + "9 " * 18 + "0"))
    steady.groups = interrupted.groups = {"shop": group(HIGH | {"for": "15m"})}

    await steady.evaluate(*range(21))
    await interrupted.evaluate(0, 9)
    interrupted.restart()
    await interrupted.evaluate(19.5, 20)

    assert steady.episodes("High") == [(2, 17, 20)]
    assert interrupted.versions == steady.versions


async def test_catching_up_returns_all_versions_of_the_last_hour_and_repeating_it_changes_nothing(scenario):
    await scenario.store(series("load", "0 9 0 " + "0 " * 60 + "9 9 0 9 0 9"))
    scenario.groups = {"shop": group(HIGH | {"for": "1m"})}

    (status,) = await scenario.evaluate(0)
    await scenario.evaluate(68)
    scenario.state.apply([status])
    scenario.restart()
    repeated = await scenario.evaluate(68)

    states = ["pending", "firing", "resolved", "pending", "resolved", "pending"]
    assert [alert.state for alert in scenario.versions] == states
    assert scenario.episodes("High") == [(63, 64, 65), (66, None, 67), (68, None, None)]
    assert [type(record) for record in repeated] == [GroupStatus]


async def test_instants_are_repeated_if_their_records_were_not_committed(scenario):
    await scenario.store(series("load", "0 9 0 0"))
    scenario.groups = {"shop": group(HIGH)}
    await scenario.evaluate(0)

    assert await scenario.evaluator.evaluate(scenario.groups, scenario.state, at(2), scenario.options)
    await scenario.evaluate(3)

    assert scenario.episodes("High") == [(1, 1, 2)]


async def test_steady_alert_is_returned_only_every_five_minutes(scenario):
    await scenario.store(series("load", "6 7 8 9 10 11 12"))
    scenario.groups = {"shop": group(HIGH | {"annotations": {"summary": "is {{ $value }}"}})}
    await scenario.evaluate(0)

    assert await scenario.evaluate(1, 4) == []
    assert scenario.rules()["High"].value == 10
    alert, status = await scenario.evaluate(5)
    assert (alert.value, alert.annotations, status.evaluated_at) == (11, {"summary": "is 11"}, at(5))
    scenario.restart()
    assert await scenario.evaluate(6) == []


async def test_rules_without_metrics_need_no_queries_and_a_commit_every_quarter_of_an_hour(scenario, monkeypatch):
    rules = [{"alert": "High", "expr": f"rate(metric_{number}[5m]) > 1"} for number in range(50)]
    scenario.groups = {"shop": group(*rules, {"alert": "Slow", "expr": "rate(traces_spanmetrics_calls_total[5m]) > 1"})}
    statements = record_statements(scenario.queries.store.queries, monkeypatch)

    records = await scenario.evaluate(0, 0.5, 1, 14, 15, 16)

    assert [minute_of(status.evaluated_at) for status in records] == [0, 15]
    assert {rule.health for rule in records[-1].rules} == {"no data"}
    assert len(statements) == (5 * 2 if scenario.queries.store.layout.is_cluster else 3), "\n\n".join(statements)
    assert scenario.evaluator.next_due(scenario.groups, scenario.state, at(16.5)) == at(17)
    assert scenario.evaluator.next_due({}, TenantState(), at(16.5)) is None


async def test_alert_without_data_keeps_firing_unless_its_other_series_exist(scenario):
    await scenario.store(
        series("errors", "9 9 stale", host="gone"),
        series("requests", "10 10 stale", host="gone"),
        series("errors", "9 9 stale", host="healthy"),
        series("requests", "10 " * 12, host="healthy"),
        series("errors", "9 9 stale _ 9 0", host="back"),
        series("requests", "10 10 stale _ 10 10", host="back"),
    )
    ratio = {"alert": "Ratio", "expr": "errors / requests > 0.5"}
    others = [{"alert": "Exists", "expr": 'errors{host="gone"}'}, ratio | {"alert": "Pending", "for": "3m"}]
    scenario.groups = {"shop": group(ratio, *others)}

    await scenario.evaluate(0, 3, 10)

    ends = {alert.labels["host"]: (*episode(alert), alert.resolution) for alert in scenario.alerts("Ratio")}
    assert ends == {"gone": (0, 0, 7, "no data"), "healthy": (0, 0, 2, "recovered"), "back": (0, 0, 5, "recovered")}
    assert scenario.episodes("Exists") == [(0, 0, 2)]
    assert all(alert.fired_at is None for alert in scenario.alerts("Pending"))


async def test_alert_flaps_after_four_episodes_until_it_is_quiet(scenario):
    await scenario.store(series("load", "9 0 9 0 9 0 9 0 9 " + "0 " * 20))
    scenario.groups = {"shop": group(HIGH)}
    await scenario.evaluate(0)
    scenario.state.apply([replace(scenario.versions[0], incident="first")])

    await scenario.evaluate(23)
    assert [alert.is_flapping for alert in scenario.versions] == [False] * 7 + [True] * 3
    assert [alert.incident for alert in scenario.versions[1:3]] == ["first", ""]
    calm, _ = await scenario.evaluate(24)
    assert (calm.is_flapping, episode(calm)) == (False, (8, 8, 9))
    assert list(map(minute_of, calm.recent_firings)) == [0, 2, 4, 6, 8]


async def test_alert_survives_edits_and_moves_of_its_rule_but_not_its_deletion(scenario):
    await scenario.store(series("load", "9 " * 6))
    warning, page = HIGH | {"labels": {"severity": "warning"}}, HIGH | {"labels": {"severity": "page"}}
    raised = {"alert": "Raised", "expr": "load > 5"}
    scenario.groups = {"shop": group(warning, page, raised)}
    await scenario.evaluate(0)

    edited = warning | {"expr": "load > 6"}
    scenario.groups = {"shop": group(edited, raised | {"expr": "load > 50"}), "other": group(page)}
    await scenario.evaluate(1)
    scenario.groups = {"shop": group(edited)}
    await scenario.evaluate(2)

    assert {alert.severity: (alert.group, *episode(alert), alert.resolution) for alert in scenario.alerts("High")} == {
        "warning": ("shop", 0, 0, None, None),
        "critical": ("other", 0, 0, 2, "rule deleted"),
    }
    assert [(*episode(alert), alert.resolution) for alert in scenario.alerts("Raised")] == [(0, 0, 1, "recovered")]
    scenario.groups = {}
    await scenario.evaluate(2.5)
    assert {alert.state for alert in scenario.state[Alert].values()} == {"resolved"}
    assert scenario.evaluator.next_due({}, scenario.state, at(3)) is None


async def test_alert_of_another_rule_or_program_with_the_same_labels_is_left_alone(scenario):
    await scenario.store(series("load", "9 9 9"), series("other", "9 0 9"))
    external = Alert(labels={"alertname": "Sent"}, state="firing", active_at=at(-1), fired_at=at(-1))
    scenario.state.apply([external])
    scenario.groups = {"shop": group(HIGH, HIGH | {"expr": "other > 5"}, HIGH | {"alert": "Sent"})}

    await scenario.evaluate(0, 1, 2)

    assert [(alert.name, alert.state) for alert in scenario.versions] == [("High", "firing")]


async def test_failing_rule_keeps_its_alerts_affects_no_other_and_raises_one_alert(scenario):
    await scenario.store(series("load", "9 " * 6, host="a"), series("load", "0 9 9 9 0", host="b"))
    merged = HIGH | {"alert": "Merged", "labels": {"host": "any"}}
    joined = {"alert": "Joined", "expr": "vector(1) + on() (load > 5)"}
    scenario.groups = {"shop": group(merged, joined, HIGH)}

    await scenario.evaluate(0, 1, 2)
    assert "same labels" in scenario.rules()["Merged"].error
    assert [rule.failures for rule in scenario.rules().values()] == [2, 2, 0]
    await scenario.evaluate(3, 4)

    assert scenario.episodes("Merged") == scenario.episodes("Joined") == [(0, 0, None)]
    assert scenario.episodes("High") == [(0, 0, None), (1, 1, 4)]
    (failure,) = scenario.alerts("RuleGroupFailing")
    assert (episode(failure), failure.labels["rule_group"]) == ((3, 3, 4), "shop")
    assert [line.partition(":")[0] for line in failure.annotations["description"].splitlines()] == ["Merged", "Joined"]


async def test_limit_keeps_the_first_alerts_by_labels(scenario):
    await scenario.store(*(series("load", "9", host=host) for host in "dbeac"))
    scenario.groups = {"shop": group(HIGH, limit=2)}

    await scenario.evaluate(0)

    assert [alert.labels["host"] for alert in scenario.versions] == ["a", "b"]
    assert scenario.rules()["High"].error == "3 series are ignored, because the limit is 2"


async def test_status_has_the_value_nearest_to_the_threshold(scenario):
    await scenario.store(series("load", "2", host="a"), series("load", "4", host="b"), series("load", "NaN", host="c"))
    expected = {
        "load > 8": ("ok", 4, 0.5),
        "(8 < load) and load > 1": ("ok", 4, 0.5),
        "load < 1": ("ok", 2, 0.5),
        "load > 16 or load > 2": ("ok", 4, 2),
        "load > 0": ("ok", 4, 1),
        "-load < -8": ("ok", -4, 0.5),
        "load == 7": ("ok", None, 0),
        "absent(nothing)": ("ok", 1, 1),
        'load{host="d"} > 1': ("no data", None, None),
    }
    rules = [{"alert": f"Rule{number}", "expr": expr} for number, expr in enumerate(expected)]
    scenario.groups = {"shop": group(*rules, {"alert": "Any", "expr": 'load{host="c"}'})}

    await scenario.evaluate(0)

    *statuses, _ = scenario.rules().values()
    assert [(rule.health, rule.value, rule.nearness) for rule in statuses] == list(expected.values())
    assert math.isnan(scenario.alerts("Any")[0].value)


async def test_templates_see_the_series_and_can_query_or_fail(scenario):
    await scenario.store(series("load", "9 7", host="a", zone="z"), series("cores", "4"))
    labels = {"size": "{{ if gt $value 8.0 }}large{{ else }}small{{ end }}", "zone": ""}
    annotations = {
        "summary": '{{ $labels.host }} has {{ query "cores" | first | value }} cores',
        "broken": '{{ query "cores +" }}',
    }
    scenario.groups = {"shop": group(HIGH | {"labels": labels, "annotations": annotations}, labels={"team": "shop"})}

    await scenario.evaluate(0, 1)

    large, small = scenario.alerts("High")
    assert large.labels == {"alertname": "High", "host": "a", "size": "large", "team": "shop"}
    assert (episode(large), episode(small), small.labels["size"]) == ((0, 0, 1), (1, 1, None), "small")
    assert large.annotations["summary"] == "a has 4 cores"
    assert large.annotations["broken"].startswith("<error expanding template: ")


async def test_rules_see_recorded_series_and_alerts_of_the_same_instant_as_in_a_replay(store, tenant):
    scenario = Scenario(store, tenant, query_offset=10_000, missing_data=0)
    await scenario.store(series("load", "0 3 3 stale 3 stale _ _"))
    rules = [
        {"record": "shop:load:double", "expr": "2 * load", "labels": {"team": "shop"}},
        {"alert": "High", "expr": 'shop:load:double{team="shop"} > 5', "for": "1m"},
        {"alert": "Sum", "expr": "sum_over_time(shop:load:double[3m]) > 10"},
        {"alert": "Any", "expr": 'count(ALERTS{alertname="High", alertstate="firing"}) > 0'},
    ]
    scenario.groups = {"shop": group(*rules)}

    replayed = await replay(scenario.queries, group(*rules), at(0), at(99), at(7), scenario.options)
    await scenario.evaluate(0, 5, 7)

    expected = {"High": [(2, 3, 4), (5, None, 6)], "Sum": [(3, 3, 6)], "Any": [(3, 3, 4)]}
    assert {name: scenario.episodes(name) for name in expected} == expected
    assert {name: [episode(a) for a in replayed.alerts if a.name == name] for name in expected} == expected
    stored = await evaluate_expression(scenario.queries, "shop:load:double", Steps(at(0), at(7), 60_000), at(7))
    assert stored.present.tolist() == [[False, True, True, True, False, True, False, False]]


@pytest.mark.parametrize(("start", "end", "problem"), [(0.1, 0.9, "no instant"), (-100_000, 1, "100,002 instants")])
async def test_replay_rejects_ranges_without_instants_or_with_too_many(scenario, start, end, problem):
    with pytest.raises(BadExpression, match=problem):
        await replay(scenario.queries, group(HIGH), at(start), at(end), at(5), scenario.options)
