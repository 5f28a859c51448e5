import subprocess
from pathlib import Path

import pytest
import yaml
from spanhouse_alerting import rules
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.host_expressions import expand_placeholders

from tests.support.programs import require_program

pytestmark = pytest.mark.slow

DIRECTORY = Path(rules.__file__).parent
ZERO, GROWING = "0x120", "0+60x120"
# For each rule: a series, its values on a faulty instance, and on one that is just healthy. One value is a minute.
OWN_RULES = {
    "Down": ('up{job="spanhouse",', ZERO, "1x58 0 0 1"),
    "LevelsNotPolled": ('spanhouse_level_poll_failures_total{levels="tables",', GROWING, "0x49 1x20"),
    "MemoryHigh": ("spanhouse_memory_used_bytes{", "910x120", "890x57 990x5"),
    "RefusesData": ('spanhouse_otlp_requests_total{outcome="overloaded",', GROWING, "0x57 1x20"),
    "CannotWrite": ("spanhouse_log_write_failures_total{", "0x58 1x5", "1x120"),
    "CannotSync": ("spanhouse_log_sync_failures_total{", "0x58 1x5", "1x120"),
    "LoadsFail": ("spanhouse_segment_load_failing{", "1x120", "0x57 1x5"),
    "LagGrows": ("spanhouse_log_oldest_seconds{", "61x120", "59x120"),
    "QuotaNear": ("spanhouse_log_bytes{", "810x120", "790x120"),
    "QuotaReachedWithinAnHour": ("spanhouse_log_bytes{", "0+10x120", "0+5x120"),
    "DiskNear": ("spanhouse_log_disk_free_bytes{", "3000-10x120", "3000-5x120"),
    "SegmentUnreadable": ('spanhouse_segments_total{outcome="unreadable",', "0x58 1x5", "1x120"),
    "QuarantineGrows": ("spanhouse_frames_quarantined_total{", "_x58 1x5", "1x120"),
    "RetentionShortened": ("spanhouse_size_limit_retention_seconds{", "3600x120", ZERO),
    "SizeLimitExceeded": ("spanhouse_size_limit_excess_bytes{", "1x120", "0x49 1x20"),
    "RollupLags": ("spanhouse_edge_rollup_lag_seconds{", "301x120", "299x120"),
    "CorrectionsLag": ("spanhouse_correction_lag_seconds{", "301x120", "299x120"),
    "MetricRollupLags": ("spanhouse_metric_rollup_lag_seconds{", "3601x120", "3599x120"),
    "TooManyParts": ("spanhouse_table_max_parts_per_partition{", "701x120", "699x120"),
    "QueriesFail": ('spanhouse_query_requests_failed_total{problem="store-error",', GROWING, "0x57 1x20"),
    "QueriesHitLimits": ('spanhouse_query_requests_failed_total{problem="query-timeout",', "0+4x120", "0+2x120"),
    "AlertingFileInvalid": ("spanhouse_alerting_configuration_valid{", ZERO, "1x56 0x5"),
    "RulesBehind": ("spanhouse_alerting_groups_behind{", "1x120", "0x54 1x10"),
}
CLUSTER_ALERTS = {
    "SpanhouseReplicaDown": {"half": 1, "dead": 2},
    "SpanhouseShardDown": {"dead": 1},
    "SpanhouseKeeperLost": {"frozen": 1},
    "SpanhouseReplicaReadOnly": {"cut": 1, "frozen": 2},
    "SpanhouseReplicaLags": {"late": 1},
}
DAMAGE_ALERTS = {"SpanhouseDataDamaged": "logs", "SpanhousePartsReplaced": "red_1m"}
KEY_ALERT = "SpanhousePrivacyKeysDiffer"
SERIES_ALERT = "SpanhouseDropsSeries"  # see test_attack_and_memory_rules.py
LIMITS = {
    "spanhouse_memory_limit_bytes{": "1000x120",
    "spanhouse_log_quota_bytes{": "1000x120",
    "spanhouse_log_disk_reserve_bytes{": "1000x120",
    "spanhouse_query_requests_total{": GROWING,
}


def promtool(*arguments):
    result = subprocess.run([require_program("promtool"), *arguments], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_prometheus_accepts_the_files(tmp_path):
    for path in DIRECTORY.glob("*.yaml"):
        (tmp_path / path.name).write_text(expand_placeholders(path.read_text()))

    promtool("check", "rules", *tmp_path.glob("*.yaml"))


def test_all_groups_of_the_files_are_built_in():
    groups = [group for path in DIRECTORY.glob("*.yaml") for group in yaml.safe_load(path.read_text())["groups"]]

    assert sorted(builtin_groups()) == sorted(group["name"] for group in groups)
    assert [name for name, group in builtin_groups().items() if group.interval < 60_000] == ["services-failing"]


def test_rules_for_spanhouse_fire_only_for_the_faulty_instance(tmp_path):
    series = [
        {"series": f'{start}instance="{name}-{health}"}}', "values": values}
        for name, (selector, faulty, healthy) in OWN_RULES.items()
        for health, own in [("faulty", faulty), ("healthy", healthy)]
        for start, values in {**LIMITS, selector: own}.items()
    ]
    checks = [
        {
            "expr": "count by (instance) "
            f'(ALERTS{{alertname="Spanhouse{name}", alertstate="firing", instance=~"{name}-.*"}})',
            "eval_time": "60m",
            "exp_samples": [{"labels": f'{{instance="{name}-faulty"}}', "value": 1}],
        }
        for name in OWN_RULES
    ]
    tests = [{"interval": "1m", "input_series": series, "promql_expr_test": checks}]
    path = tmp_path / "tests.yaml"
    path.write_text(yaml.safe_dump({"rule_files": [str(DIRECTORY / "spanhouse.yaml")], "tests": tests}))

    promtool("test", "rules", path)

    names = [rule.name for group in builtin_groups().values() for rule in group.rules]
    tested = ["SignInFailures", "AccessRefusals", *OWN_RULES]  # the first two by the next test
    own_names = [
        name
        for name in names
        if name.startswith("Spanhouse") and name not in {*CLUSTER_ALERTS, *DAMAGE_ALERTS, KEY_ALERT, SERIES_ALERT}
    ]
    assert own_names == [f"Spanhouse{name}" for name in tested]


def test_rules_for_damage_fire_once_for_each_table_until_it_is_discarded(tmp_path):
    states = {"unreadable": ("logs", "9x4"), "set_aside": ("logs", "_x5 9x5"), "replaced": ("red_1m", "0x10")}
    series = [{"series": f'spanhouse_damaged_parts{{instance="{name}"}}', "values": "2x10 0x5"} for name in "ab"] + [
        {"series": f'spanhouse_damaged_rows{{instance="{name}",table="{table}",state="{state}"}}', "values": values}
        for name in "ab"
        for state, (table, values) in states.items()
    ]
    firing = [
        {"labels": f'{{alertname="{name}",table="{table}"}}', "value": 1} for name, table in DAMAGE_ALERTS.items()
    ]
    checks = [
        {"expr": "count by (alertname, table) (ALERTS)", "eval_time": time, "exp_samples": samples}
        for time, samples in (("6m", firing), ("12m", []))
    ]
    tests = [{"interval": "1m", "input_series": series, "promql_expr_test": checks}]
    path = tmp_path / "tests.yaml"
    path.write_text(yaml.safe_dump({"rule_files": [str(DIRECTORY / "spanhouse.yaml")], "tests": tests}))

    promtool("test", "rules", path)


def test_rule_for_privacy_keys_fires_only_while_collectors_have_different_keys(tmp_path):
    keys = {"first": "7x60", "second": "7x19 9x19 7x20", "without": "0x60"}
    series = [
        {"series": f'spanhouse_privacy_key_fingerprint{{instance="{name}"}}', "values": keys[name]} for name in keys
    ]
    expression = f'count(ALERTS{{alertname="{KEY_ALERT}", alertstate="firing"}})'
    checks = [
        {"expr": expression, "eval_time": time, "exp_samples": [{"labels": "{}", "value": 1}] * is_firing}
        for time, is_firing in (("18m", False), ("36m", True), ("50m", False))
    ]
    tests = [{"interval": "1m", "input_series": series, "promql_expr_test": checks}]
    path = tmp_path / "tests.yaml"
    path.write_text(yaml.safe_dump({"rule_files": [str(DIRECTORY / "spanhouse.yaml")], "tests": tests}))

    promtool("test", "rules", path)


def test_rules_for_a_cluster_fire_once_for_each_faulty_server_or_shard(tmp_path):
    # The last minutes of each replica: up, lag and read-only tables. Two collectors report them.
    healthy, down, restarted = ("1x20", "1x20", "0x20"), ("0x20", "_x20", "_x20"), ("1x17 0x2", "0x17", "0x17")
    readonly, lagging = ("1x20", "0x20", "9x20"), ("1x20", "0x19 61", "0x20")
    shards = {
        "calm": (healthy, restarted),
        "half": (healthy, down),
        "dead": (down, down),
        "late": (lagging, healthy),
        "cut": (readonly, healthy),
        "frozen": (readonly, readonly),
    }
    series = [
        {"series": f'spanhouse_replica_{name}{{instance="{i}",shard="{shard}",replica="{replica}"}}', "values": values}
        for shard, replicas in shards.items()
        for replica, gauges in zip("ab", replicas, strict=True)
        for name, values in zip(("up", "lag_seconds", "readonly_tables"), gauges, strict=True)
        for i in (1, 2)
    ]
    firing = [
        {"labels": f'{{alertname="{name}",shard="{shard}"}}', "value": count}
        for name, counts in CLUSTER_ALERTS.items()
        for shard, count in counts.items()
    ]
    expression = 'count by (alertname, shard) (ALERTS{alertstate="firing"})'
    check = {"expr": expression, "eval_time": "20m", "exp_samples": firing}
    tests = [{"interval": "1m", "input_series": series, "promql_expr_test": [check]}]
    path = tmp_path / "tests.yaml"
    path.write_text(yaml.safe_dump({"rule_files": [str(DIRECTORY / "spanhouse.yaml")], "tests": tests}))

    promtool("test", "rules", path)


def test_rules_for_access_fire_only_above_their_limits(tmp_path):
    # Failed sign-ins, throttled requests and forbidden requests in a minute.
    jobs = {"calm": (1, 0, 50), "guessing": (1, 2, 0), "probing": (0, 0, 70)}
    selectors = [
        'sign_ins_total{outcome="refused"',
        'refusals_total{reason="throttled"',
        'refusals_total{reason="forbidden"',
    ]
    series = [
        {"series": f'spanhouse_access_{selector}, job="{job}"}}', "values": f"0+{step}x30"}
        for job, steps in jobs.items()
        for selector, step in zip(selectors, steps, strict=True)
    ]
    firing = [
        '{alertname="SpanhouseSignInFailures", job="guessing"}',
        '{alertname="SpanhouseAccessRefusals", job="probing"}',
    ]
    check = {
        "expr": 'count by (alertname, job) (ALERTS{alertstate="firing"})',
        "eval_time": "20m",
        "exp_samples": [{"labels": labels, "value": 1} for labels in firing],
    }
    tests = [{"interval": "1m", "input_series": series, "promql_expr_test": [check]}]
    path = tmp_path / "tests.yaml"
    path.write_text(yaml.safe_dump({"rule_files": [str(DIRECTORY / "security.yaml")], "tests": tests}))

    promtool("test", "rules", path)
