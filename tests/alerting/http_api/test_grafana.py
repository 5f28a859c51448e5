"""The requests of Grafana's alerting pages, as its source builds them. Grafana itself does not take part."""

import subprocess

from spanhouse_alerting.delivery.message import format_time

from tests.alerting.http_api.api import HOUR
from tests.support.programs import require_program

ALERTMANAGER = "/alertmanager/api/v2"
# Grafana builds these requests anew and without a client address, so its proxy adds no X-Forwarded-For.
HEADERS = {"User-Agent": "Grafana/12.0.0", "Via": "1.1 grafana", "X-Grafana-Referer": ""}


def send(api, method, path, body=None, **parameters):
    """Send a request, and return the body. Grafana rejects a response to GET or POST that is not JSON."""
    content = api.request(method, path, body, headers=HEADERS, params=parameters)
    assert method == "DELETE" or isinstance(content, dict | list)
    return content


def test_status_has_a_configuration_that_alertmanagers_parser_accepts(api, tmp_path):
    """Grafana reads its pages of policies and contact points with this parser."""
    path = tmp_path / "alertmanager.yml"
    path.write_text(send(api, "GET", f"{ALERTMANAGER}/status")["config"]["original"])

    result = subprocess.run([require_program("amtool"), "check-config", path], capture_output=True, text=True)

    assert (result.returncode, "3 receivers" in result.stdout) == (0, True), result.stdout


def test_feature_discovery_finds_a_prometheus_whose_rules_are_read_only(api):
    build = send(api, "GET", "/prometheus/api/v1/status/buildinfo")["data"]

    assert "features" not in build
    # Without a 404, Grafana would take the Alertmanager for that of Mimir, or its URL for a wrong one.
    for path in ("/alertmanager/api/v1/status/buildinfo", f"/alertmanager{ALERTMANAGER}/status"):
        assert api.client.get(path, headers=HEADERS).status_code == 404


def test_alerts_and_groups_are_filtered(api):
    api.store(api.alert("Down", labels={"host name": 'db "1"'}), api.alert("Down", labels={"host name": "web"}))
    filters = {
        "filter": ['alertname=~"Do.*"', '"host name"="db \\"1\\""'],
        **dict.fromkeys(("silenced", "active", "inhibited", "unprocessed"), "true"),
    }

    (alert,) = send(api, "GET", f"{ALERTMANAGER}/alerts", **filters)
    (group,) = send(api, "GET", f"{ALERTMANAGER}/alerts/groups", receiver="team", **filters)

    assert (alert["labels"]["host name"], group["alerts"]) == ('db "1"', [alert])


def test_silence_is_created_edited_and_expired(api):
    silence = {
        "comment": "created by Grafana",
        "createdBy": "admin",
        "startsAt": format_time(api.now),
        "endsAt": format_time(api.now + 2 * HOUR),
        "matchers": [{"isEqual": True, "isRegex": False, "name": "alertname", "value": "Down"}],
    }
    options = {"ruleMetadata": "true", "accesscontrol": "true"}

    silence_id = send(api, "POST", f"{ALERTMANAGER}/silences", silence)["silenceID"]
    send(api, "POST", f"{ALERTMANAGER}/silences", silence | {"id": silence_id, "comment": "edited"})
    assert send(api, "GET", f"{ALERTMANAGER}/silence/{silence_id}", **options)["comment"] == "edited"
    send(api, "DELETE", f"{ALERTMANAGER}/silence/{silence_id}")

    assert [item["status"] for item in send(api, "GET", f"{ALERTMANAGER}/silences", **options)] == [
        {"state": "expired"}
    ]


def test_rules_are_listed_and_found(api):
    for group in ("a", "b"):
        rules = [{"alert": name, "expr": "vector(1)", "for": "1m"} for name in ("Down", "Slow")]
        api.request("PUT", f"/api/v1/alerts/groups/{group}", {"rules": rules})
    # Each filter is sent in the spelling of Mimir and in that of Prometheus.
    filters = {"file": "api", "rule_group": "b", "rule_name": "Slow"}
    filters |= {f"{name}[]": value for name, value in filters.items()}

    listed = send(api, "GET", "/prometheus/api/v1/rules", group_limit=40, exclude_alerts="true")["data"]
    (group,) = send(api, "GET", "/prometheus/api/v1/rules", **filters)["data"]["groups"]

    assert ([item["name"] for item in listed["groups"]], "groupNextToken" in listed) == (["a", "b"], False)
    (rule,) = group["rules"]
    assert (rule["name"], rule["type"], rule["state"], rule["duration"]) == ("Slow", "alerting", "inactive", 60)
    assert send(api, "GET", "/prometheus/api/v1/alerts")["data"] == {"alerts": []}
