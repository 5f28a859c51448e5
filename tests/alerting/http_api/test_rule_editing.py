"""Simple rules and changes of built-in rules."""

from dataclasses import replace

import pytest
import yaml
from prometheus_client import CollectorRegistry
from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.commits.journal import Journal
from spanhouse_alerting.files.rule_file import RuleFile
from spanhouse_alerting.files.stored_group import StoredGroup
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.descriptions import DESCRIPTIONS
from spanhouse_alerting.rules.overrides import RuleOverride
from spanhouse_alerting.rules.threshold import find_threshold
from spanhouse_alerting.service import RECORD_TYPES
from spanhouse_alerting.standby.shared_records import encode_states
from spanhouse_monitors.primary.group import Group
from spanhouse_monitors.primary.shared_configuration import SharedConfiguration
from spanhouse_monitors.primary.votes import Request
from spanhouse_storage import METRICS

from tests.alerting.http_api.api import HOUR, ORDER, SHOP
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import MILLISECOND

SETTINGS = """
builtin_rules: true
analysis: true
disabled_rules: DhtFlood
"""
RULES = "/api/v1/alerts/rules"
BUILTIN = "/api/v1/alerts/builtin/"
PREVIEW = "/api/v1/alerts/preview"
SLOS = "/api/v1/slos"
SLOW = {"measure": "latency", "service": SHOP, "operation": ORDER, "threshold": 0.3}


def put(api, name, body, **options):
    return api.request("PUT", f"{RULES}/{name}", body, **options)


def listed(api, search):
    return [rule for group in api.get(RULES, {"search": search})["groups"] for rule in group["rules"]]


@pytest.mark.slow
def test_simple_rules_measure_requests_and_describe_their_alerts(shop):
    put(shop, "slow", SLOW)
    put(shop, "median", SLOW | {"percentile": 50})
    put(shop, "failing", {"measure": "error_rate", "threshold": 0.1})
    put(shop, "errors", {"measure": "errors", "threshold": 0.05})
    put(shop, "silent", {"measure": "requests", "operator": "<", "threshold": 0.1, "window": "1m"})
    put(shop, "a {{ b", {"measure": "promql", "query": "vector(1) or vector(2) # why", "threshold": 0, "unit": "%"})
    put(shop, "large", {"measure": "promql", "query": "vector(12340)", "threshold": 50})
    put(shop, "up", {"measure": "promql", "query": "vector(0.9996)", "operator": "<", "threshold": 1, "unit": "ratio"})
    analysis = 'spanhouse_analyze{measure="count", group_by="service", q="status = error"}'
    put(shop, "group", {"measure": "promql", "query": analysis, "threshold": 0})
    put(shop, "later", SLOW | {"for": "1h"})
    put(shop, "paused", SLOW | {"paused": True})

    firing = shop.firing_summaries()

    assert firing.pop("slow").startswith(f"p95 latency of {SHOP} {ORDER} is 49")
    assert firing.pop("group").endswith(f" is above 0, service={SHOP}")
    assert firing == {
        "failing": f"Error rate of {SHOP} is 20%, above 10%",
        "errors": f"Rate of failed requests of {SHOP} is 0.06667/s, above 0.05/s",
        "silent": f"Request rate of {SHOP} is 0/s, below 0.1/s",
        "large": "large: 12.34k is above 50",
        "up": "up: 99.96% is below 100%",
        "a {{ b": "a {{ b: 1% is above 0%",
    }
    (rule,) = listed(shop, "median")
    assert (rule["condition"], rule["threshold"], rule["unit"]) == (f"p50 latency of {SHOP} {ORDER}", 0.3, "s")
    assert rule["value"] == pytest.approx(0.01, rel=0.05)
    assert put(shop, "median", rule["definition"])["id"] == rule["id"]


def test_rule_can_be_changed_after_a_builtin_rule_has_got_its_name(api, monkeypatch):
    put(api, "mine", SLOW)
    monkeypatch.setitem(DESCRIPTIONS, "mine", DESCRIPTIONS["ServiceSlow"])

    assert put(api, "mine", SLOW | {"paused": True})["paused"]


@pytest.mark.slow
def test_rule_is_renamed_and_deleted_but_replaces_nothing_by_mistake(api):
    put(api, "mine-a", SLOW)
    put(api, "mine-b", SLOW)
    api.request("PUT", "/api/v1/alerts/groups/group", {"rules": []})

    put(api, "mine-a", SLOW, params={"replace": False}, status=409)
    put(api, "mine-a", SLOW | {"name": "mine-b"}, status=409)
    put(api, "group", SLOW, status=409)
    put(api, "ServiceSlow", SLOW, status=409)
    put(api, "missing", SLOW | {"name": "mine-e"}, status=404)
    api.request("PUT", "/api/v1/alerts/groups/mine-a", {"rules": []}, status=409)
    api.request("DELETE", f"{RULES}/group", status=404)
    put(api, "mine-a", SLOW | {"name": "mine-c/d"})
    api.request("DELETE", f"{RULES}/mine-b")

    assert [rule["name"] for rule in listed(api, "mine-")] == ["mine-c/d"]
    assert listed(replace(api, tenant="other"), "mine-") == []


@pytest.mark.slow
def test_rule_lists_the_receivers_that_it_names_and_reaches(api):
    rule = put(api, "slow", SLOW | {"receivers": ["team"], "severity": "critical", "paused": True})

    assert (rule["named_receivers"], rule["receivers"]) == (["team"], ["on-call"])


@pytest.mark.slow
def test_series_keep_their_own_label_receiver(api):
    series = [f'label_replace(vector(1), "receiver", "{name}", "", "")' for name in ("otlp", "zipkin", "")]
    put(api, "refused", {"measure": "promql", "query": " or ".join(series), "receivers": ["team"]})

    api.firing_summaries()

    alerts = [alert["labels"] for alert in api.get("/api/v1/alerts")["alerts"] if alert["name"] == "refused"]
    assert {(labels["receiver"], labels.get("exported_receiver")) for labels in alerts} == {
        ("team", name) for name in ("otlp", "zipkin", None)
    }


@pytest.mark.parametrize(
    ("keys", "detail"),
    [
        ({"threshold": None}, "threshold: the measure latency needs a threshold"),
        ({"measure": "error_rate", "threshold": 5}, "threshold: an error rate is from 0 to 1"),
        ({"query": "up"}, "query: the measure latency does not use this key"),
        ({"measure": "promql", "query": "up"}, "service: the measure promql does not use this key"),
        ({"measure": "promql", "service": "", "operation": "", "query": "up) or (up"}, "query: "),
        ({"name": ".."}, "name: this cannot be empty or consist of dots"),
        ({"window": "10s"}, "window: it must be from 1m to 1d"),
        ({"receivers": ["nobody"]}, "receivers: there is no receiver 'nobody'"),
        ({"receivers": ["hook"]}, "receivers: only routes decide which alerts 'hook' gets"),
    ],
)
def test_invalid_rule_is_rejected_with_its_key(api, keys, detail):
    assert put(api, "bad", SLOW | keys, status=400)["detail"].startswith(detail)


@pytest.mark.slow
def test_preview_has_a_rule_file_and_a_group_for_replay(shop):
    preview = shop.post(PREVIEW, {"rule": SLOW | {"name": "slow", "measure": "error_rate", "threshold": 0.1}})
    (failing,) = listed(shop, "Service fails")
    lowered = shop.post(PREVIEW, {"id": failing["id"], "threshold": 0.1})

    def replayed(group):
        alerts = shop.post("/api/v1/alerts/replay", {"group": group, "from": shop.now - HOUR, "to": shop.now})["alerts"]
        return [alert["name"] for alert in alerts]

    (group,) = RuleFile.model_validate(yaml.safe_load(preview["yaml"])).groups
    assert (group.name, group.rules[0].expr) == ("slow", preview["group"]["rules"][0]["expr"])
    assert (replayed(preview["group"]), replayed(lowered["group"])) == (["slow"], ["ServiceFailing"])
    assert replayed(shop.post(PREVIEW, {"id": failing["id"]})["group"]) == []


def test_rule_with_a_query_reads_one_environment(api, tmp_path):
    for name, value in {"production": 1, "staging": 20, "": 300}.items():
        stock = {"cart": [gauge("stock", number(value, at=(api.now - 90_000) * MILLISECOND), unit="")]}
        export = metrics_request(stock, resource={"deployment.environment.name": name})
        (segment := tmp_path / f"{value}").write_bytes(metrics_segment([export], tenant=api.tenant))
        api.alerting.queries(api.tenant).store.insert_segment(segment, f"{api.tenant} {value}", METRICS)
    rule = {"measure": "promql", "query": "sum(stock)", "threshold": 0}
    put(api, "all", rule)
    put(api, "one", rule | {"environment": "production"})

    assert api.firing_summaries() == {"all": "all: 321 is above 0", "one": "one: 301 is above 0"}
    (alert,) = api.get("/api/v1/alerts", {"environment": "staging"})["alerts"]
    assert alert["name"] == "all"


@pytest.mark.slow
def test_preview_names_the_language_of_its_query(shop):
    for language, query in {"promql": "rate(errors[5m])", "logql": 'rate({a="b"} |= "c" [5m])'}.items():
        rule = {"name": "errors", "measure": "promql", "query": query, "threshold": 1}
        preview = shop.post(PREVIEW, {"rule": rule})
        assert (preview["language"], preview["query"]) == (language, query)


@pytest.mark.slow
def test_builtin_rule_gets_another_threshold_and_is_switched_off_and_restored(shop):
    def failing():
        return shop.alerting.rule_groups(shop.tenant).get("builtin;services-failing")

    default = failing()
    changed = shop.request("PUT", BUILTIN + "ServiceFailing", {"threshold": 0.1})
    assert (changed["threshold"], changed["default_threshold"], changed["paused"]) == (0.1, 0.5, False)
    assert failing().rules[0].expr == default.rules[0].expr.replace("0.5", "0.1")
    assert listed(replace(shop, tenant="other"), "ServiceFailing")[0]["threshold"] == 0.5

    shop.request("PUT", BUILTIN + "ServiceFailing", {"paused": True, "threshold": 0.1})
    assert failing() is None
    assert [(rule["paused"], rule["threshold"]) for rule in listed(shop, "ServiceFailing")] == [(True, 0.1)]

    shop.request("PUT", BUILTIN + "ServiceFailing", {})
    assert failing() == default


@pytest.mark.parametrize(
    ("name", "body", "status", "detail"),
    [
        ("ServiceSlo", {}, 404, "did you mean ServiceSlow?"),
        ("DhtFlood", {}, 409, "disabled_rules"),
        ("SpanhouseDown", {"threshold": 1}, 400, "has no threshold"),
        ("HostCpuHigh", {"threshold": 80}, 400, "from 0 to 1"),
    ],
)
def test_invalid_change_of_a_builtin_rule_is_rejected(api, name, body, status, detail):
    assert detail in api.request("PUT", BUILTIN + name, body, status=status)["detail"]


def test_every_builtin_rule_has_words_and_its_threshold_can_be_replaced():
    rules = {rule.name: rule for group in builtin_groups().values() for rule in group.rules}
    assert rules.keys() == DESCRIPTIONS.keys()
    for name in (name for name, description in DESCRIPTIONS.items() if description.unit is not None):
        changed = RuleOverride(name=name, updated_at=0, threshold=0.123).apply(rules[name]).expr
        assert find_threshold(changed).value == 0.123
        has_two = name in ("PeerMessageLarge", "QueueGrowing", "RequestMetricsFailing")
        assert changed.count("0.123") == (2 if has_two else 1), name


@pytest.fixture
def standby_configuration(tmp_path):
    group = Group("b", {"a": "http://127.0.0.1:1", "b": "http://127.0.0.1:2"}, "", tmp_path, CollectorRegistry())
    group.election.answer(Request("renew", "a", 0, epoch=1), group.uptime() + 3600)
    return SharedConfiguration(group)


@pytest.mark.slow
def test_standby_keeps_its_own_rule_groups_unless_they_are_shared(api, monkeypatch, standby_configuration):
    own, common, body = "/api/v1/alerts/groups/own", "/api/v1/alerts/groups/common", {"rules": []}
    assert api.request("PUT", common, body | {"shared": True})["shared"]
    assert api.request("PUT", common, body)["shared"]
    monkeypatch.setattr(api.alerting, "group_configuration", standby_configuration)

    assert not api.request("PUT", own, body)["shared"]
    assert {key.name for key in encode_states(api.alerting.journal.states)} & {"own", "common"} == {"common"}
    assert not api.request("DELETE", own)["configured"]
    api.request("PUT", common, body, status=409)
    api.request("DELETE", common, status=409)


def test_standby_refuses_each_change_and_its_summary_says_why(api, monkeypatch, standby_configuration):
    monkeypatch.setattr(api.alerting, "group_configuration", standby_configuration)
    reason = "b is a standby; make changes on the primary, a"

    assert api.get("/api/v1/alerts/summary")["read_only_because"] == reason
    assert put(api, "slow", SLOW, status=409)["detail"] == reason
    for path, body in (
        (BUILTIN + "ServiceSlow", {"paused": True}),
        (f"{SLOS}/cart", {"service": "cart", "objective": 99}),
        ("/api/v1/alerts/groups/shop", {"rules": [{"alert": "Up", "expr": "up"}], "shared": True}),
        ("/api/v1/receivers/own", {"type": "webhook", "settings": {"url": "http://127.0.0.1:1"}}),
    ):
        assert api.request("PUT", path, body, status=409)["detail"] == reason
    for kind in ("alerts/rules", "slos", "receivers"):
        assert api.request("DELETE", f"/api/v1/{kind}/name", status=409)["detail"] == reason


def test_another_process_reads_the_same_definitions(api):
    put(api, "slow", SLOW | {"paused": True})
    api.request("PUT", BUILTIN + "ServiceSlow", {"threshold": 3})
    api.request("PUT", f"{SLOS}/cart", {"service": "cart", "objective": 99.5, "faster_than": "1.5ms"})
    other = Journal(
        api.alerting.queries(api.tenant).store, RECORD_TYPES, is_only_process=False, clock=api.alerting.clock
    )

    api.client.portal.call(other.refresh)

    for record_type in (StoredGroup, RuleOverride, StoredSlo):
        assert other.states[api.tenant][record_type] == api.alerting.state(api.tenant)[record_type] != {}
    assert other.states[api.tenant][StoredSlo]["cart"].slo.faster_than == 0.0015
