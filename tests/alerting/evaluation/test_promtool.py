"""Prometheus must find the alerts that Spanhouse finds, at every instant."""

import json
import random
import subprocess

import pytest

from tests.alerting.evaluation.scenario import Scenario, at, group, series
from tests.support.programs import require_program

pytestmark = pytest.mark.anyio

MINUTES = 120
# No sample lies on the start of a window, which Prometheus 2 includes and Prometheus 3 does not.
RULES = [
    {"record": "zone:load:sum", "expr": "sum by (zone) (load)"},
    {"alert": "AtOnce", "expr": "load > 6", "labels": {"severity": "page", "place": "{{ $labels.zone }}-1"}},
    {"alert": "Pending", "expr": "load > 3", "for": "3m"},
    {"alert": "Kept", "expr": "load > 7", "keep_firing_for": "3m"},
    {"alert": "Both", "expr": "load > 4", "for": "90s", "keep_firing_for": "150s"},
    {"alert": "Window", "expr": "avg_over_time(load[210s]) > 5.1", "for": "1m"},
    {"alert": "Recorded", "expr": "zone:load:sum > 9", "for": "2m"},
    {"alert": "Absent", "expr": 'absent(load{host="h0"})', "for": "1m"},
    {"alert": "Joined", "expr": "load > 2 unless on (zone) zone:load:sum > 12", "keep_firing_for": "1m"},
    {"alert": "Many", "expr": 'count(ALERTS{alertname="Pending", alertstate="firing"}) > 1'},
]


def random_values(generator):
    values = ["5"]
    while len(values) <= MINUTES:
        number = str(generator.randrange(10))
        gaps = [["stale", *["_"] * generator.randrange(7)], ["_"] * generator.randrange(4), [], [], []]
        values += [*generator.choice(gaps), *[number] * generator.randint(1, 4)]
    return " ".join(values)


def expected_samples(alerts, instant):
    for alert in alerts:
        if alert.active_at <= instant < (alert.resolved_at or instant + 1):
            state = "firing" if alert.fired_at and alert.fired_at <= instant else "pending"
            labels = ",".join(f'{name}="{text}"' for name, text in {**alert.labels, "alertstate": state}.items())
            yield {"labels": f"ALERTS{{{labels}}}", "value": 1}


@pytest.mark.slow
async def test_alert_states_equal_those_of_prometheus(store, tenant, tmp_path):
    promtool, generator = require_program("promtool"), random.Random(19)
    inputs = {(f"h{number}", f"z{number % 3}"): random_values(generator) for number in range(6)}
    scenario = Scenario(store, tenant, missing_data=0)
    await scenario.store(*(series("load", values, host=host, zone=zone) for (host, zone), values in inputs.items()))
    scenario.groups = {"shop": group(*RULES)}

    for minutes in ((0, 1, 2, 3, 4, 40), (41, 42, 70, 71), (MINUTES,)):
        scenario.restart()
        await scenario.evaluate(*minutes)

    by_rule = [scenario.alerts(rule["alert"]) for rule in RULES[1:]]
    assert all(any(alert.fired_at and alert.resolved_at for alert in alerts) for alerts in by_rule)
    alerts = [alert for alerts in by_rule for alert in alerts]
    test = {
        "interval": "1m",
        "input_series": [
            {"series": f'load{{host="{host}", zone="{zone}"}}', "values": values}
            for (host, zone), values in inputs.items()
        ],
        "promql_expr_test": [
            {"expr": "ALERTS", "eval_time": f"{minute}m", "exp_samples": list(expected_samples(alerts, at(minute)))}
            for minute in range(MINUTES + 1)
        ],
    }
    (tmp_path / "rules.yaml").write_text(json.dumps({"groups": [{"name": "shop", "rules": RULES}]}))
    (tmp_path / "test.yaml").write_text(json.dumps({"rule_files": ["rules.yaml"], "tests": [test]}))
    result = subprocess.run([promtool, "test", "rules", "test.yaml"], cwd=tmp_path, capture_output=True, text=True)
    assert result.returncode == 0, (result.stdout + result.stderr)[:5000]
