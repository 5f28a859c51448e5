import re

import pytest
import yaml
from prometheus_client import CollectorRegistry
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_query.http_api.problems import store_problem
from spanhouse_runtime.declared_metric import DeclaredMetric
from spanhouse_runtime.type_aliases import literals
from spanhouse_storage import QueryTimeout, QueryTooLarge, StoreError, StoreUnavailable
from spanhouse_storage.damage.parts import State

from docs.tables import ALERTING_METRICS, COLLECTOR_METRICS, DAMAGE_METRICS, PROCESS_METRICS, QUERY_METRICS
from tests.deploy.conftest import DEPLOY, ROOT

GROUPS = yaml.safe_load((DEPLOY / "prometheus" / "alerts.yaml").read_text())["groups"]
RULES = [rule for group in GROUPS for rule in group["rules"]]
SCRAPE_LABELS = {"instance", "job", "le"}
UP = DeclaredMetric("up", "gauge", "", "Whether Prometheus could scrape the target.", ("job",))


def sample_names(metric):
    if metric.kind == "histogram":
        return {f"{metric.name}{suffix}" for suffix in ("_bucket", "_count", "_sum")}
    return {metric.name}


METRICS = {
    name: metric
    for metric in (*COLLECTOR_METRICS, *QUERY_METRICS, *ALERTING_METRICS, *DAMAGE_METRICS, *PROCESS_METRICS, UP)
    for name in sample_names(metric)
}


def label_values(name, label):
    if name == "spanhouse_query_requests_failed_total":
        errors = (QueryTimeout(""), QueryTooLarge(""), StoreUnavailable(""), StoreError(""))
        return {store_problem(error, "").kind for error in errors}
    if name == "spanhouse_damaged_rows":
        return set(literals(State))
    if name == "up":
        return {"spanhouse"}
    registry = CollectorRegistry()
    CollectorMetrics(registry)
    samples = [sample for family in registry.collect() for sample in family.samples if sample.name == name]
    return {sample.labels[label] for sample in samples}


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule["alert"])
def test_metrics_labels_and_values_in_rules_exist(rule):
    names = re.findall(r"\b(?:spanhouse_\w+|up\b)", rule["expr"])
    selectors = re.findall(r"\b(spanhouse_\w+|up)\{(\w+)(?:=|=~|!=)\"([^\"]+)\"\}", rule["expr"])
    group_labels = {label.strip() for by in re.findall(r"by \(([^)]*)\)", rule["expr"]) for label in by.split(",")}

    assert names
    assert [name for name in names if name not in METRICS] == []
    assert len(selectors) == rule["expr"].count("{")
    for name, label, value in selectors:
        assert label in METRICS[name].labels
        assert set(value.split("|")) <= label_values(name, label)
    assert group_labels <= SCRAPE_LABELS | {label for name in names for label in METRICS[name].labels}


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule["alert"])
def test_rules_have_severity_summary_and_description(rule):
    assert set(rule) <= {"alert", "expr", "for", "labels", "annotations"}
    assert rule["labels"]["severity"] in ("info", "warning", "critical")
    assert rule["annotations"]["summary"]
    assert rule["annotations"]["description"].endswith(".")
    summary_labels = set(re.findall(r"\$labels\.(\w+)", rule["annotations"]["summary"]))
    names = re.findall(r"\b(?:spanhouse_\w+|up\b)", rule["expr"])
    assert summary_labels <= SCRAPE_LABELS | {label for name in names for label in METRICS[name].labels}


def test_rules_are_documented():
    documentation = (ROOT / "docs/operate/monitoring.md").read_text("utf-8")
    assert [rule["alert"] for rule in RULES if f"`{rule['alert']}`" not in documentation] == []


def test_rule_names_are_unique():
    assert len({rule["alert"] for rule in RULES}) == len(RULES)
