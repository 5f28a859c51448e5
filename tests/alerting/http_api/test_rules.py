from dataclasses import replace

import pytest
from spanhouse_alerting.http_api import rules as rules_module

from tests.alerting.http_api.api import HOUR, MINUTE, nanoseconds

GROUPS = "/api/v1/alerts/groups/"
RULES = "/api/v1/alerts/rules"
REPLAY = "/api/v1/alerts/replay"
HIGH = {"alert": "High", "expr": "vector(3) > 2", "annotations": {"summary": "is {{ $value }} 🔥"}}
LATER = {"alert": "Later", "expr": "vector(1)", "for": "1h30m"}
TWICE = 'label_replace(vector(1), "a", "1", "", "") or label_replace(vector(1), "a", "2", "", "")'
BROKEN = {"record": "broken", "expr": f"vector(1) + on () ({TWICE})"}


def put(api, name, *rules, status=200, **keys):
    return api.request("PUT", GROUPS + name, {"rules": list(rules), **keys}, status=status)


def replay(api, expr, *, status=200, **keys):
    """Replay one rule over the last whole hour, with instants at whole minutes."""
    end = api.now // HOUR * HOUR
    group = {"name": "try", "interval": "1m", "query_offset": "0s", "rules": [{"alert": "Try", "expr": expr}]}
    return end - HOUR, api.post(REPLAY, {"group": group, "from": end - HOUR, "to": end} | keys, status=status)


def test_rules_have_only_the_alerts_of_the_selected_environment(api):
    put(api, "shop", HIGH | {"labels": {"environment": "staging"}})
    api.step()
    api.advance(MINUTE)
    api.step()

    def read_state(environment):
        selection = {"environment": environment}
        ((rule,),) = (group["rules"] for group in api.get(RULES, selection)["groups"])
        (group,) = api.get("/prometheus/api/v1/rules", selection)["data"]["groups"]
        alerts = api.get("/prometheus/api/v1/alerts", selection)["data"]["alerts"]
        return rule["firing"], rule["value"], group["rules"][0]["state"], len(alerts)

    assert read_state("") == (1, 3, "firing", 1)
    assert read_state("staging") == (1, None, "firing", 1)
    assert read_state("production") == (0, None, "inactive", 0)


def test_stored_group_is_evaluated_until_it_is_paused_and_deleted(api):
    def listed_group():
        return next(iter(api.get(RULES)["groups"]), None)

    created = put(api, "a%2Fb;c", HIGH, LATER, BROKEN, interval="1m", labels={"team": "shop"})
    api.step()
    api.advance(MINUTE)
    api.step()
    high, later, broken = listed_group()["rules"]
    (group,) = api.get("/prometheus/api/v1/rules", {"type": "alert", "limit_alerts": 16})["data"]["groups"]
    alerts = api.get("/prometheus/api/v1/alerts")["data"]["alerts"]

    assert (created["key"], created["source"], created["configured"]) == ("api;a/b;c", "api", True)
    assert [(rule["id"], rule["health"]) for rule in created["rules"]] == [
        (rule["id"], "unknown") for rule in (high, later, broken)
    ]
    assert (high["health"], high["value"], high["nearness"], high["firing"]) == ("ok", 3, 1.5, 1)
    assert (later["for_ns"], later["pending"], later["labels"]) == (5400 * 10**9, 1, {"team": "shop"})
    assert (broken["health"], bool(broken["error"])) == ("error", True)
    assert (group["name"], group["file"], group["interval"]) == ("a/b;c", "api", 60)
    assert [(rule["state"], rule["duration"]) for rule in group["rules"]] == [("firing", 0), ("pending", 5400)]
    (alert,) = group["rules"][0]["alerts"]
    assert (alert["value"], alert["annotations"]) == ("3", {"summary": "is 3 🔥"})
    assert alert in alerts
    assert api.get("/api/v1/alerts/summary")["is_leader"]
    assert replace(api, tenant="other").get(RULES)["groups"] == []

    put(api, "a%2Fb;c", HIGH, paused=True)
    api.advance(MINUTE)
    api.step()
    assert listed_group()["paused"]
    assert api.get("/prometheus/api/v1/alerts")["data"]["alerts"] == []

    assert not api.request("DELETE", GROUPS + "a%2Fb;c")["configured"]
    assert listed_group() is None
    api.request("DELETE", GROUPS + "a%2Fb;c", status=404)


@pytest.mark.slow
def test_confidence_is_the_nearness_up_to_one_and_zero_without_data(api):
    others = [{"alert": "Near", "expr": "vector(1) > 2"}, {"alert": "Unknown", "expr": "missing_total > 2"}]
    created = put(api, "signatures", HIGH, *others, BROKEN, interval="1m")
    api.step()
    api.advance(MINUTE)
    api.step()

    assert [rule["confidence"] for rule in created["rules"]] == [None] * 4
    assert [rule["confidence"] for rule in api.get(RULES)["groups"][0]["rules"]] == [1, 0.5, 0, None]
    api.request("DELETE", GROUPS + "signatures")


def test_rules_are_searched_and_limited(api):
    put(api, "first", HIGH, LATER)
    put(api, "highway", LATER)

    def names(answer):
        return [(group["name"], rule["name"]) for group in answer["groups"] for rule in group["rules"]]

    limited = api.get(RULES, {"limit": 1})
    selected = api.get("/prometheus/api/v1/rules", {"rule_name[]": "Later", "rule_group[]": ["first", "x"]})

    assert names(api.get(RULES, {"search": "HIGH"})) == [("first", "High"), ("highway", "Later")]
    assert (names(limited), limited["meta"]) == ([("first", "High")], {"total": 3, "truncated": True})
    assert names(selected["data"]) == [("first", "Later")]


def test_prometheus_rules_have_pages(api):
    put(api, "first", HIGH, LATER)
    put(api, "highway", LATER)
    query = {"group_limit": 1, "rule_group[]": ["first", "highway"]}

    first = api.get("/prometheus/api/v1/rules", query)["data"]
    last = api.get("/prometheus/api/v1/rules", query | {"group_next_token": first["groupNextToken"]})["data"]

    assert [group["name"] for group in first["groups"] + last["groups"]] == ["first", "highway"]
    assert "groupNextToken" not in last


@pytest.mark.parametrize(
    ("keys", "detail"),
    [
        ({"rules": [HIGH | {"expr": "up{"}]}, "rules[0].expr: "),
        ({"rules": [HIGH | {"for": 5}]}, "rules[0].for: 5 is not a duration"),
        ({"rules": [HIGH | {"labels": {"a": "{{"}}]}, "rules[0].labels.a: "),
        ({"interval": "1ms"}, "interval: it must be from 1s to 1d"),
        ({"name": "other"}, "name: the path names the group 'a'"),
    ],
)
def test_invalid_group_is_rejected_with_the_position(api, keys, detail):
    assert api.request("PUT", GROUPS + "a", keys, status=400)["detail"].startswith(detail)


def test_number_of_stored_rules_is_limited(api, monkeypatch):
    monkeypatch.setattr(rules_module, "MAX_RULES", 2)
    put(api, "a", HIGH, LATER)

    assert "2 rules for a tenant" in put(api, "b", HIGH, status=409)["detail"]
    put(api, "a", HIGH)


def test_replay_returns_episodes_and_notifications(api):
    start, answer = replay(api, "vector(time() % 3600) >= 600 < 1200")

    (alert,) = answer["alerts"]
    assert (alert["fired"], alert["ended"]) == (nanoseconds(start + 10 * MINUTE), nanoseconds(start + 20 * MINUTE))
    assert [(item["receiver"], item["status"], item["created"]) for item in answer["notifications"]] == [
        ("team", "firing", nanoseconds(start + 10 * MINUTE + 30_000)),
        ("team", "resolved", nanoseconds(start + 20 * MINUTE + 30_000)),
    ]
    assert api.get("/api/v1/alerts")["alerts"] == api.get("/api/v1/notifications")["notifications"] == []


def test_replay_of_a_flapping_alert_has_few_notifications(api):
    _, answer = replay(api, "vector(time() % 240) < 120", limit=10)

    assert answer["meta"] == {"total": 15, "truncated": True}
    assert answer["notifications"][-1]["reason"] == "flapping"
    assert answer["total_notifications"] < 10


def test_replay_of_a_group_in_use_reports_its_errors(api):
    put(api, "a", BROKEN)

    _, answer = replay(api, "", group=None, key="api;a")

    assert [error.partition(":")[0] for error in answer["errors"]] == ["broken"]


@pytest.mark.parametrize(
    ("keys", "status", "detail"),
    [
        ({"key": "api;a"}, 400, "either group or key"),
        ({"group": None, "key": "api;a"}, 404, "no rule group with the key"),
        ({"from": "now-100d"}, 400, "use a shorter range"),
        ({"from": "now+1d"}, 400, "from must be earlier than to"),
    ],
)
def test_invalid_replay_is_rejected(api, keys, status, detail):
    assert detail in replay(api, "vector(1)", status=status, **keys)[1]["detail"]


@pytest.mark.slow
def test_prometheus_lists_rules_despite_parameters_without_an_effect(api):
    put(api, "shop", HIGH)

    answer = api.get("/prometheus/api/v1/rules", {"match[]": '{team="x"}'})

    assert len(answer["data"]["groups"]) == 1
    assert [warning.split()[2] for warning in answer["warnings"]] == ["match[]"]
