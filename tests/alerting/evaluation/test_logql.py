import pytest
from spanhouse_alerting.configuration.check import FileContents
from spanhouse_alerting.evaluation.expression import Expression
from spanhouse_alerting.files.rule_file import check_expression
from spanhouse_alerting.rules.threshold import Threshold, find_threshold

from tests.alerting.evaluation.scenario import at, group, series
from tests.support.logs import logs_request, record, store_logs

ERRORS = 'sum by (path) (count_over_time({service_name="cart"} | json | level="ERROR" [2m]))'


@pytest.mark.anyio
async def test_rules_fire_recover_and_record(scenario, store, tenant):
    lines = [record(f'{{"level":"ERROR","msg":"failed {n}","path":"/pay"}}', at=at(0.5) * 10**6) for n in range(3)]
    store_logs(store, logs_request({"cart": lines}), tenant=tenant, received_at=at(0.5) * 10**6)
    scenario.groups["shop"] = group(
        {"alert": "Errors", "expr": f"{ERRORS} > 2", "annotations": {"summary": "{{ $value }} at {{ $labels.path }}"}},
        {"alert": "Stream", "expr": 'count_over_time({service_name="cart"} |= "failed" [1m]) > 2'},
        {"alert": "Silent", "expr": 'absent_over_time({service_name="cart"}[3m])'},
        {"record": "cart:errors", "expr": ERRORS},
        {"alert": "Recorded", "expr": "cart:errors == 3"},
        {"alert": "DividedByZero", "expr": f"{ERRORS} / 0 > 0.1"},
    )

    await scenario.evaluate(1, 2, 3, 4)

    assert [rule.error for rule in scenario.rules().values()] == [""] * 6
    assert scenario.episodes("DividedByZero") == []
    assert [scenario.episodes(name) for name in ("Errors", "Stream", "Silent")] == [
        [(1, 1, 3)],
        [(1, 1, 2)],
        [(4, 4, None)],
    ]
    (alert,) = scenario.alerts("Errors")
    assert (alert.annotations["summary"], alert.resolution) == ("3 at /pay", "recovered")
    assert scenario.episodes("Recorded")[0][:2] == (1, 1)


@pytest.mark.anyio
@pytest.mark.slow
async def test_expression_of_both_languages_reads_metrics_if_any_match(scenario, store, tenant):
    for job in ("both", "logs"):
        lines = [record("line", at=at(minute) * 10**6) for minute in range(5)]
        labels = {"app": job, "service": job}
        store_logs(store, logs_request({job: lines}, resource=labels), tenant=tenant, received_at=at(4) * 10**6)
    await scenario.store(series("up", "1 1", app="both"))
    scenario.groups["shop"] = group(
        {"alert": "NoMetrics", "expr": 'absent_over_time({app="both"}[2m])'},
        {"alert": "NoLogs", "expr": 'absent_over_time({app="both"} |= "" [2m])'},
        {"record": "lines", "expr": 'sum by (app) (count_over_time({app="logs"}[10m]))'},
        {"alert": "Lines", "expr": 'count_over_time({service="logs"}[10m]) == 5'},
    )

    await scenario.evaluate(1, 2, 3, 4)

    assert [rule.error for rule in scenario.rules().values()] == [""] * 4
    episodes = [scenario.episodes(name) for name in ("NoMetrics", "NoLogs", "Lines")]
    assert episodes == [[(3, 3, None)], [], [(4, 4, None)]]


def test_check_warns_of_an_expression_of_both_languages(tmp_path):
    path = tmp_path / "rules.yaml"
    path.write_text('groups:\n- name: logs\n  rules:\n  - alert: Lines\n    expr: rate({app="a"}[5m]) > 2\n')
    contents = FileContents()
    contents.read(path)
    (warning,) = contents.find_key_warnings()
    assert "Lines: this is PromQL if" in warning


def test_file_loads_without_problems(tmp_path):
    path = tmp_path / "rules.yaml"
    path.write_text(f"namespace: shop\ngroups:\n- name: logs\n  rules:\n  - alert: Errors\n    expr: '{ERRORS} > 2'\n")
    contents = FileContents()
    contents.read(path)
    assert [*contents.find_problems(), *contents.find_missing_metrics([])] == []
    assert find_threshold(f"{ERRORS} > 2").value == 2
    assert find_threshold('rate({a="b"} |= "c" [5m]) > 1') == Threshold('rate({a="b"} |= "c" [5m])', ">", 1)


@pytest.mark.parametrize(
    "expr", ['rate({__name__="up"}[5m])', 'rate({"a.b"}[5m])', '{job="a"} > 0', 'absent({job="a"})']
)
def test_other_selectors_without_a_name_are_promql(expr):
    assert Expression.parse(expr).names != ()


@pytest.mark.parametrize(
    ("expr", "advice"),
    [
        ('{a="b"} |= "c"', "needs numbers"),
        ('rate({a="b"} | xml [5m])', "invalid LogQL"),
        ('rate({a="b"} |~ "(" [5m])', "regular expression"),
    ],
)
def test_invalid_logql_gets_advice(expr, advice):
    with pytest.raises(ValueError, match=advice):
        check_expression(expr)


@pytest.mark.slow
@pytest.mark.anyio
@pytest.mark.parametrize(
    ("expr", "reads_logs"),
    [
        ("up == 0", False),
        (ERRORS, True),
        ("logs_records_total", True),
        ('{job="a"}', True),
        ('spanhouse_analyze{signal="logs"}', True),
    ],
)
async def test_only_rules_on_logs_have_recent_logs_stored(scenario, expr, reads_logs):
    scenario.groups["shop"] = group({"alert": "Other", "expr": "up == 1"})
    await scenario.evaluate(1)
    scenario.groups["shop"] = group({"alert": "Tested", "expr": expr})
    assert "logs" in scenario.evaluator.signals(scenario.groups)  # the new rule is not parsed yet
    await scenario.evaluate(2)

    assert scenario.evaluator.signals(scenario.groups) == ["traces", "metrics", *["logs"] * reads_logs]
