"""Tenants and instances that share a recipient."""

import hashlib
import html
import json
import re

import pytest
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.notices import create_notice
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.dispatch import dispatch
from spanhouse_alerting.templates import notification_data

from tests.alerting.delivery.recipients import NOW, TEMPLATES, alert, attempt_delivery, notification


@pytest.fixture
def configuration(server, tmp_path):
    receiver = {"name": "team", "pagerduty_configs": [{"url": server.url, "routing_key": "k" * 32}]}
    routes = {"route": {"receiver": "team", "group_wait": "0s", "group_interval": "1m"}, "receivers": [receiver]}
    (tmp_path / "routes.yml").write_text(json.dumps(routes))
    (tmp_path / "alerting.yaml").write_text("{config_file: routes.yml, tenants: {shop: {config_file: routes.yml}}}")
    return Configuration(tmp_path / "alerting.yaml", "http://127.0.0.1:1")


def episode_ids(configuration, tenant, *, delay=0, order=1):
    """Return the ids of the notifications that two alerts fire, still fire, and have resolved."""
    state, ids = TenantState(), []
    for offset, alert_state in [(0, "firing"), (5 * 3_600_000, "firing"), (6 * 3_600_000, "resolved")]:
        times = {"resolved_at": NOW + offset} if alert_state == "resolved" else {}
        state.apply([alert(name, state=alert_state, **times) for name in "AB"[::order]])
        records = dispatch(configuration.of(tenant).router, state, NOW + offset + delay, tenant)
        state.apply(records)
        ids += [record.id for record in records if record.kind == "notification" and record.outcome == "due"]
    return ids


def test_ids_differ_between_tenants_but_not_between_instances(configuration, tmp_path):
    ids = {tenant: episode_ids(configuration, tenant) for tenant in ("default", "shop", "_spanhouse")}
    assert ids["default"] == ["8b07a2428103e063", "1cd6620e78d78064", "29f8d34de9cb66cb"]
    assert len(set().union(*ids.values())) == 9
    other_instance = Configuration(tmp_path / "alerting.yaml", "http://127.0.0.1:2")
    assert {tenant: episode_ids(other_instance, tenant, delay=4321, order=-1) for tenant in ids} == ids
    assert len({create_notice(tenant, "team", "failure", alert(), NOW).id for tenant in ids}) == 3


def test_tenants_with_one_pagerduty_key_have_separate_alerts_and_links(configuration, server):
    for tenant, incident in [("default", "8f"), ("shop", "8f"), ("_spanhouse", "")]:
        attempt_delivery(notification(alert(incident=incident)), configuration.of(tenant).destinations)
    keys = [request.json["dedup_key"] for request in server.requests]
    assert (keys[0], len(set(keys))) == (hashlib.sha256(b"{}:{}").hexdigest(), 3)
    assert [request.json["client_url"].removeprefix("http://127.0.0.1:1") for request in server.requests] == [
        "/incidents/8f",
        "/incidents/8f?tenant=shop",
        "/incidents?tenant=_spanhouse",
    ]


def test_link_in_an_email_names_the_tenant():
    data = notification_data(notification(alert(incident="8f")), "http://127.0.0.1:1", "shop")
    text = TEMPLATES.render('{{ template "email.default.html" . }}', data, html=True)
    assert html.unescape(re.findall(r'href="(.*?)"', text)[-1]) == "http://127.0.0.1:1/incidents/8f?tenant=shop"
