import subprocess

import pytest
import yaml
from spanhouse_alerting.analysis import Baseline, Capacity, Count, Slo
from spanhouse_runtime.config_file import InvalidFile, format_duration_ms, parse_document

from tests.support.programs import require_program

VALID = {
    Slo: {"name": "checkout", "service": "checkout", "objective": "99.9"},
    Baseline: {"name": "orders", "expr": "sum by (service) (rate(orders_total[5m]))"},
    Capacity: {"name": "disk", "expr": "system_filesystem_utilization_ratio", "limit": "1"},
    Count: {"name": "declined", "q": "payment.declined = true"},
}


def read(model, **keys):
    return parse_document(yaml.safe_dump(VALID[model] | keys), model, "alerting.yaml")


@pytest.mark.parametrize(
    ("model", "keys", "message"),
    [
        (Slo, {"objective": "0.999"}, "objective: '0.999' is not a percentage above 1 and below 100"),
        (Slo, {"objective": "100"}, "is not a percentage"),
        (Slo, {"objective": "nan"}, "is not a percentage"),
        (Slo, {"service": ""}, "needs either service, or both errors and total"),
        (Slo, {"errors": "failures_total"}, "needs either service, or both errors and total"),
        (Slo, {"errors": "a", "total": "b", "faster_than": "1s"}, "cannot be used with errors and total"),
        (Slo, {"errors": "sum by (job) (rate(a[5m]))", "total": "b"}, "errors: expected a counter such as"),
        (Slo, {"errors": "a", "total": "b{"}, "total: invalid PromQL"),
        (Slo, {"faster_than": "500"}, "faster_than: '500' is not a duration"),
        (Slo, {"window": "1h"}, "window must be at least 1d"),
        (Slo, {"labels": {"a-b": "c"}}, "labels: 'a-b' is not a valid name"),
        (Baseline, {"name": "new orders"}, "name: 'new orders' cannot name a series"),
        (Baseline, {"expr": "orders_total[5m]"}, "expr: the expression must return one number per series"),
        (Baseline, {"false_alarms": "0.01"}, "false_alarms: '0.01' is not a rate such as 1 in 30d"),
        (Baseline, {"false_alarms": "1 in 1h"}, "from 1 in 1d to 1 in 1y"),
        (Baseline, {"location": "Europe/Nowhere"}, "location: invalid timezone"),
        (Capacity, {"limit": "inf"}, "limit: Input should be a finite number"),
        (Capacity, {"horizon": "0s"}, "horizon must be between 15m and 1y"),
        (Capacity, {"history": "2h"}, "a twentieth of the horizon"),
        (Count, {"q": "service ="}, "q: at position 9"),
        (Count, {"group_by": ["a.b", "a_b"]}, "the label a_b is used twice"),
        (Count, {"signal": "logs", "q": "severity >= loud"}, "q: at position 12"),
        (Count, {"signal": "logs", "group_by": ["pattern"]}, "log records cannot be grouped by pattern"),
        (Count, {"signal": "logs", "max_duration": "1m"}, "max_duration only applies to spans"),
        (Count, {"signal": "log"}, "signal: Input should be 'spans' or 'logs'"),
        (Count, {"delay": "10m"}, "delay can be at most 3m"),
    ],
)
def test_invalid_value_is_explained(model, keys, message):
    with pytest.raises(InvalidFile, match=r"^alerting\.yaml:\d+: ") as raised:
        read(model, **keys)

    assert message in str(raised.value)


def test_values_are_accepted_as_people_write_them():
    slo = read(Slo, objective="99.5 %", faster_than="1.5s")

    assert (slo.objective, slo.faster_than) == (99.5, 1.5)
    assert read(Baseline, false_alarms="2 per 4w").false_alarms == 14 * 86_400_000
    assert read(Count, group_by="payment.provider").group_by == ("payment.provider",)


@pytest.mark.parametrize("form", ["%s", "sum(rate(%s[5m]))", "sum(rate(%s[{{.window}}]))", "increase(%s[$__range])"])
def test_requests_are_counters_or_their_rates(form):
    slo = read(Slo, errors=form % r'calls_total{code=~"5\\d."}', total="calls_total")

    assert slo.expressions("1h")[0] == r'(sum(increase(calls_total{code=~"5\\d."}[1h])) or vector(0))'


@pytest.mark.slow
def test_rules_pass_promtool(tmp_path):
    analyses = [
        read(Slo, name='{{ "a', service='shop "ü😀" \\ {{', operation="GET /\n", faster_than="500ms"),
        read(Slo, objective="99.999", errors='a_count - a_bucket{le="0.5"}', total="a_count", labels={"team": "shop"}),
        read(Baseline),
        read(Capacity),
    ]
    groups = [
        {
            "name": group.name,
            "interval": format_duration_ms(group.interval),
            "rules": [rule.model_dump(exclude_defaults=True) for rule in group.rules],
        }
        for group in (analysis.rule_group() for analysis in analyses)
    ]
    path = tmp_path / "rules.yaml"
    path.write_text(yaml.safe_dump({"groups": groups}))

    result = subprocess.run([require_program("promtool"), "check", "rules", path], capture_output=True, text=True)

    assert result.returncode == 0, result.stderr
    assert "SUCCESS: 48 rules found" in result.stdout
