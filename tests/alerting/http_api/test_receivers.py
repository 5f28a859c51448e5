"""Receivers in the store: their API, routing, secrets and the addresses that they may call."""

import json
import logging
import re
import socket
from dataclasses import dataclass, field, replace
from ipaddress import ip_address
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_agent.checks.targets import Targets as AgentTargets
from spanhouse_alerting.commits.encoding import RecordDecoder
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.delivery import exchange
from spanhouse_alerting.delivery.message import format_time
from spanhouse_alerting.delivery.targets import ForbiddenTarget, Targets
from spanhouse_alerting.receivers.stored_receiver import TYPES, StoredReceiver
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting

from tests.alerting.delivery import mail_server
from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.http_api.api import HOUR, MINUTE, SECRET, SharedConfiguration, running_api
from tests.query.service import fresh_tenant
from tests.support.polling import MAX_SECONDS

RECEIVERS = "/api/v1/receivers"
PUBLIC = "93.184.216.34"
TOKEN = "t0k-en"
FORBIDDEN = "the option receiver_targets does not allow the address of"


@dataclass
class Network:
    """names: the addresses of each host. connected: the addresses that sockets were asked to connect to."""

    names: dict[str, list[str]]
    connected: list[str] = field(default_factory=list)


@pytest.fixture(scope="module")
def servers():
    with http_recipient() as recipient, mail_server.serve() as mailbox:
        yield recipient, mailbox


@pytest.fixture
def recipient(servers):
    servers[0].respond, servers[0].requests = lambda request: (200, "ok"), []
    return servers[0]


@pytest.fixture(autouse=True)
def network(monkeypatch, servers):
    """Replace the resolver and the sockets. Whatever the code does, connections end on the loopback interface."""
    network = Network({"public.test": [PUBLIC], "other.test": [PUBLIC], "inside.test": ["10.0.0.7"]})
    resolve, connect = socket.getaddrinfo, socket.socket.connect

    def resolve_locally(host, port, family=0, type=0, proto=0, flags=0):
        addresses = network.names.get(host, [host])
        return [
            entry for item in addresses for entry in resolve(item, port, family, type, proto, socket.AI_NUMERICHOST)
        ]

    def connect_locally(self, address):
        if address[1] in (servers[0].server_port, servers[1].port) or address[0] != "127.0.0.1":
            network.connected.append(address[0])
            if self.family != socket.AF_INET or address[1] not in (servers[0].server_port, servers[1].port):
                raise ConnectionRefusedError
        connect(self, ("127.0.0.1", address[1]))

    monkeypatch.setattr(socket, "getaddrinfo", resolve_locally)
    monkeypatch.setattr(socket.socket, "connect", connect_locally)
    monkeypatch.setattr(exchange, "TIMEOUT_SECONDS", MAX_SECONDS)
    return network


@pytest.fixture(scope="module")
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture(scope="module")
def shared_api(tmp_path_factory, store, servers):
    """Run the API with the targets of an installation that requires a login."""
    with running_api(store, tmp_path_factory.mktemp("receivers"), hook_port=servers[0].server_port) as api:
        yield api


@pytest.fixture
def url(recipient):
    return f"http://public.test:{recipient.server_port}"


def put(api, name, type_="webhook", *, status=200, min_severity=None, **settings):
    body = {"type": type_, "settings": settings, "min_severity": min_severity}
    return api.request("PUT", f"{RECEIVERS}/{name}", body, status=status)


def try_draft(api, type_="webhook", *, name="draft", status=200, **settings):
    return api.post(f"{RECEIVERS}/{name}/test", {"type": type_, "settings": settings}, status=status)


def listed(api):
    return {receiver["name"]: receiver for receiver in api.get(RECEIVERS)["receivers"]}


def fire(api, *label_sets):
    alerts = [{"labels": labels, "endsAt": format_time(api.now + HOUR)} for labels in label_sets]
    api.post("/alertmanager/api/v2/alerts", alerts)
    for _ in range(4):
        api.step()
        api.advance(MINUTE)


def test_alerts_reach_receivers_by_label_and_by_severity_besides_the_routes_of_the_file(api, recipient, url):
    put(api, "named", url=f"{url}/named")
    put(api, "errors", url=f"{url}/errors", min_severity="error")
    fire(
        api,
        {"alertname": "Named", "service": "a", "severity": "info", "receiver": "nobody, named"},
        {"alertname": "Page", "service": "b", "severity": "page"},
        {"alertname": "Both", "service": "c", "severity": "error", "receiver": "errors"},
        {"alertname": "Neither", "service": "d", "receiver": "named2"},
    )

    received = [
        (item.path, alert["labels"]["alertname"]) for item in recipient.requests for alert in item.json["alerts"]
    ]
    assert sorted(received) == [("/errors", "Both"), ("/errors", "Page"), ("/named", "Named")]
    assert {item.json["tenant"] for item in recipient.requests} == {api.tenant}
    assert api.get("/api/v1/notifications", {"receiver": "team"})["meta"]["total"] == 4
    assert [
        alert["labels"]["alertname"] for alert in api.get("/alertmanager/api/v2/alerts", {"receiver": "named"})
    ] == ["Named"]


def test_receiver_without_a_severity_notifies_only_once_a_rule_names_it(api, url, monkeypatch):
    without_files = Configuration(None).of("default")
    monkeypatch.setattr(SharedConfiguration, "of", lambda *_: without_files)

    def state():
        answer = api.get(RECEIVERS)
        return answer["notifies"], answer["has_default"]

    put(api, "hook", url=url)
    assert state() == (False, False)
    api.request("PUT", "/api/v1/alerts/rules/up", {"measure": "promql", "query": "up", "receivers": ["hook"]})
    assert state() == (True, False)
    put(api, "hook", url=url, min_severity="critical")
    assert state() == (True, True)


@pytest.mark.slow
def test_list_has_stored_receivers_of_the_tenant_and_those_of_the_file(api, url):
    put(api, "chat", "slack", api_url=f"{url}/{TOKEN}", channel="#ops")
    rules = [{"alert": "Down", "expr": "up == 0", "labels": {"receiver": "chat"}}]
    api.request("PUT", "/api/v1/alerts/groups/own", {"name": "own", "rules": rules})

    chat, hook = listed(api)["chat"], listed(api)["hook"]
    assert (chat["address"], chat["settings"], chat["secrets"]) == ("public.test", {"channel": "#ops"}, ["api_url"])
    assert (chat["by_label"], chat["rules"]) == (True, ["Down"])
    assert (hook["source"], hook["type"], hook["by_label"]) == ("file", "webhook", False)
    assert hook["file"].endswith("alertmanager.yml")
    assert "chat" not in listed(replace(api, tenant=fresh_tenant()))
    remote = api.get(RECEIVERS, headers={"X-Forwarded-For": "192.0.2.1"})
    assert (remote["can_change"], remote["receivers"][0]["address"], remote["receivers"][0]["settings"]) == (
        False,
        None,
        {},
    )


def test_receivers_of_the_file_cannot_be_changed(api, url):
    assert "has the same name" in put(api, "hook", url=url, status=409)["detail"]
    assert "in their file" in api.request("DELETE", f"{RECEIVERS}/hook", status=404)["detail"]


def test_stored_receiver_that_the_file_defines_too_is_reported_and_not_used(api, url):
    api.store(StoredReceiver(name="team", type="webhook", settings={"url": url}, updated_at=api.now))

    assert "has the same name" in api.get(RECEIVERS)["receivers"][0]["problem"]
    assert "'team' is not used" in api.get("/api/v1/alerts/summary")["configuration_warnings"][0]
    assert api.post("/api/v1/notifications/test", {"receiver": "team"})["attempts"][0]["integration"] == "log[0]"


@pytest.mark.slow
def test_corrected_address_gets_the_waiting_notification_and_a_deleted_receiver_gets_nothing(api, recipient, url):
    recipient.respond = lambda request: (200 if request.path == "/right" else 404, "")
    for name in ("corrected", "deleted"):
        put(api, name, url=f"{url}/wrong", min_severity="info")
    fire(api, {"alertname": "First"})
    assert len(api.get("/api/v1/alerts/summary")["failing_receivers"]) == 2

    put(api, "corrected", url=f"{url}/right", min_severity="info")
    api.request("DELETE", f"{RECEIVERS}/deleted")
    recipient.requests = []
    api.advance(5 * MINUTE)
    api.step()

    assert [(item.path, item.json["receiver"]) for item in recipient.requests] == [("/right", "corrected")]
    assert api.get("/api/v1/alerts/summary")["failing_receivers"] == []
    assert "deleted" not in listed(api)


@pytest.mark.slow
def test_other_processes_see_changes_and_spanhouse_itself_has_the_receivers_of_default(api, store, url):
    options = AlertingOptions(configuration=Configuration(None), is_only_process=False, clock=api.alerting.clock)
    other, default = Alerting(store, options, CollectorRegistry()), replace(api, tenant="default")

    def receivers(tenant):
        api.client.portal.call(other.refresh)
        return other.config(tenant).router.receivers_of(api.alert("Full"))

    assert receivers("default") == ["log"]
    put(default, "all", url=url, min_severity="warning")
    assert (receivers("default"), receivers("_spanhouse"), receivers("shop")) == (
        ["log", "all"],
        ["log", "all"],
        ["log"],
    )
    put(replace(api, tenant="_spanhouse"), "own", url=url, min_severity="warning")
    assert receivers("_spanhouse") == ["log", "all", "own"]
    default.request("DELETE", f"{RECEIVERS}/all")
    assert receivers("default") == ["log"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("type_", "key", "settings"),
    [
        ("webhook", "url", {"bearer_token": TOKEN}),
        ("slack", "api_url", {}),
        ("msteamsv2", "webhook_url", {}),
        ("discord", "webhook_url", {}),
        ("mattermost", "webhook_url", {}),
        ("telegram", "api_url", {"bot_token": TOKEN, "chat_id": -100}),
        ("pagerduty", "url", {"routing_key": TOKEN}),
        ("opsgenie", "api_url", {"api_key": TOKEN}),
    ],
)
def test_each_type_sends_and_reveals_no_secret_that_the_recipient_quotes(
    api, recipient, url, caplog, type_, key, settings
):
    caplog.set_level(logging.DEBUG)
    settings = {key: f"{url}/hooks/p4th%21", **settings}
    assert try_draft(api, type_, **settings)["delivered"]
    assert (b"Nothing is wrong" in recipient.requests[0].body, "draft" in listed(api)) == (True, False)

    quoted = f"unknown p4th! {TOKEN if len(settings) > 1 else ''}"
    recipient.respond = lambda request: (403, f"{quoted} {request.path} {request.headers['Authorization']}")
    answers = [
        put(api, "team2", type_, **settings),
        try_draft(api, type_, name="team2", **{name: settings[name] for name in settings.keys() & {"chat_id"}}),
        api.post("/api/v1/notifications/test", {"receiver": "team2"}),
        *map(api.get, (RECEIVERS, "/api/v1/notifications", "/api/v1/alerts/summary", "/alertmanager/api/v2/status")),
        api.request("DELETE", f"{RECEIVERS}/team2"),
    ]
    assert answers[1]["response"].startswith("403 Forbidden: unknown <secret>")
    assert "cannot deliver" in caplog.text
    assert [secret for secret in ("p4th", TOKEN, SECRET) if secret in json.dumps(answers) + caplog.text] == []


def test_unreadable_record_is_logged_without_its_secret(caplog):
    assert RecordDecoder([StoredReceiver]).decode("receiver", json.dumps({"settings": {"url": TOKEN}})) is None
    assert ("cannot read" in caplog.text, TOKEN in caplog.text) == (True, False)


def test_omitted_secret_is_kept_and_an_empty_one_is_removed(api, recipient, url):
    put(api, "own", url=f"{url}/hook", bearer_token=TOKEN)
    for settings in ({"send_resolved": False}, {"bearer_token": ""}):
        put(api, "own", **settings)
        api.post("/api/v1/notifications/test", {"receiver": "own"})

    requests = [(item.path, item.headers["Authorization"]) for item in recipient.requests]
    assert requests == [("/hook", f"Bearer {TOKEN}"), ("/hook", None)]


MAIL = {"to": "a@x.test", "from": "s@x.test", "smarthost": "public.test:587"}
LOGIN = {**MAIL, "auth_username": "me"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("type_", "before", "after", "secret"),
    [
        ("webhook", {"url": "http://public.test/a"}, {"url": "http://public.test/b"}, "bearer_token"),
        ("pagerduty", {}, {"url": "http://other.test"}, "routing_key"),
        ("opsgenie", {"api_url": "http://public.test"}, {"api_url": ""}, "api_key"),
        ("telegram", {"chat_id": "1"}, {"chat_id": "1", "api_url": "http://other.test"}, "bot_token"),
        ("email", LOGIN, {**LOGIN, "smarthost": "other.test:587"}, "auth_password"),
        ("email", LOGIN, {**LOGIN, "require_tls": False}, "auth_password"),
    ],
)
def test_kept_secret_is_not_sent_to_a_new_address(api, network, type_, before, after, secret):
    put(api, "own", type_, **before, **{secret: TOKEN})

    for problem in (
        put(api, "own", type_, **after, status=400),
        try_draft(api, type_, name="own", **after, status=400),
    ):
        assert problem["detail"].startswith(f"settings.{secret}: enter this secret again")
    assert network.connected == []
    put(api, "own", type_, **after, **{secret: "new"})


@pytest.mark.slow
def test_other_type_or_deleted_receiver_keeps_no_secret(api, url):
    put(api, "own", "discord", webhook_url=url)
    assert put(api, "own", "mattermost", status=400)["detail"] == "settings.webhook_url: this key is missing"
    api.request("DELETE", f"{RECEIVERS}/own")
    assert put(api, "own", "discord", status=400)["detail"] == "settings.webhook_url: this key is missing"


@pytest.mark.parametrize(
    ("type_", "settings", "detail"),
    [
        ("webhook", {"url_file": "url"}, "url_file: this type has the keys url, bearer_token, send_resolved"),
        ("webhook", {"url": "http://public.test", "http_config": {"proxy_url": TOKEN}}, "http_config"),
        ("email", {**MAIL, "auth_password_file": "password"}, "auth_password_file: this type has the keys"),
        ("email", {**LOGIN}, "auth_password: a login needs both"),  # `global` has a password
        ("email", {**MAIL, "to": "ops"}, "to: expected an email address"),
        ("email", {**MAIL, "smarthost": "public.test"}, "smarthost: expected a host and a port"),
        ("email", {**MAIL, "require_tls": "no"}, "require_tls: expected true or false"),
        ("webhook", {"url": f"file:///{TOKEN}"}, "url: expected a URL that starts with http:// or https://"),
        ("webhook", {"url": f"http://[{TOKEN}"}, "url: expected a URL"),
        ("webhook", {"url": "http://public.test/{{ " + TOKEN}, "url: only receivers in files can contain templates"),
        ("pagerduty", {"routing_key": f"{TOKEN}\nx"}, "routing_key: the value contains a line break"),
        ("webhook", {"url": f"http://169.254.0.1/{TOKEN}"}, f"url: {FORBIDDEN} 169.254.0.1"),
        ("email", {**MAIL, "smarthost": "[::1]:25"}, f"smarthost: {FORBIDDEN} ::1"),
    ],
)
def test_invalid_settings_are_rejected_without_quoting_a_secret(api, type_, settings, detail):
    problem = put(api, "own", type_, status=400, **settings)
    assert problem["detail"].startswith(f"settings.{detail}")
    assert TOKEN not in json.dumps(problem)


@pytest.mark.parametrize("name", ["a,b", "{{a}}", "%20a", "a%0Ab", "a" * 101])
def test_name_must_fit_into_the_label_of_a_rule(api, url, name):
    assert put(api, name, url=url, status=400)["parameter"] == "name"


@pytest.mark.slow
@pytest.mark.parametrize("host", ["inside.test", "2130706433", "0x7f.1"])
def test_name_with_a_forbidden_address_is_not_called(api, network, servers, host):
    put(api, "own", url=f"http://{host}:{servers[0].server_port}")
    stored = api.post("/api/v1/notifications/test", {"receiver": "own"})["attempts"][0]
    mail = try_draft(api, "email", **MAIL | {"smarthost": f"{host}:{servers[1].port}"})

    assert [stored["response"], mail["response"]] == [f"{FORBIDDEN} {host}"] * 2
    assert network.connected == []


@pytest.mark.slow
def test_email_is_sent_without_the_password_of_the_file(api, network, servers):
    assert try_draft(api, "email", **MAIL | {"smarthost": f"public.test:{servers[1].port}"}, require_tls=False)[
        "delivered"
    ]
    assert (servers[1].envelopes[-1].rcpt_tos, network.connected) == (["a@x.test"], [PUBLIC])
    put(api, "mail", "email", **MAIL)
    assert api.alerting.config(api.tenant).destinations.receivers["mail"].email_configs[0].auth_password is None


@pytest.mark.parametrize("host", ["inside.test", "127.0.0.1", "[::ffff:169.254.0.1]"])
def test_redirect_to_a_forbidden_address_is_not_followed(api, network, recipient, url, host):
    recipient.respond = lambda request: (307, "", ("Location", f"http://{host}:{recipient.server_port}/next"))

    assert try_draft(api, url=url)["response"].startswith(FORBIDDEN)
    assert network.connected == [PUBLIC]


@pytest.mark.slow
def test_connection_uses_the_address_that_was_checked(api, network, url):
    class ChangingNames(dict):
        def get(self, host, default):
            return self.pop(host, ["10.0.0.7"] if host == "public.test" else default)

    network.names = ChangingNames({"public.test": ["10.0.0.8", PUBLIC]})

    assert [try_draft(api, url=url)["delivered"] for _ in range(2)] == [True, False]
    assert network.connected == [PUBLIC]


def test_proxy_of_the_environment_is_not_used(api, network, recipient, url, monkeypatch):
    monkeypatch.setenv("http_proxy", recipient.url)

    assert try_draft(api, url=f"{url}/direct")["delivered"]
    assert (network.connected, recipient.requests[0].path) == ([PUBLIC], "/direct")


@pytest.mark.slow
def test_receivers_of_the_file_are_not_restricted(api, network, recipient, url):
    put(api, "own", url=url)

    assert api.post("/api/v1/notifications/test", {"receiver": "hook"})["outcome"] == "delivered"
    assert network.connected == ["127.0.0.1"]


def allows(targets, network, address):
    network.names["host.test"] = [address]
    try:
        return bool(targets.resolve("host.test"))
    except ForbiddenTarget:
        return False


LINK_LOCAL = ["169.254.0.1", "fe80::1", "fd00:ec2::1", "::ffff:169.254.0.1", "64:ff9b::169.254.0.1"]
PRIVATE = ["127.0.0.1", "0.0.0.0", "::", "::1", "10.1.2.3", "172.16.0.1", "192.168.0.1", "100.64.0.1", "fd12::1"]
DISGUISED = ["::ffff:127.0.0.1", "64:ff9b::10.0.0.1", "::10.0.0.1", "2002:a00:1::", "fec0::1"]
INTERNET = [PUBLIC, "2606:2800:220:1::1", f"64:ff9b::{PUBLIC}"]


@pytest.mark.parametrize(("allows_private", "expected"), [(False, INTERNET), (True, PRIVATE + DISGUISED + INTERNET)])
def test_default_targets(network, allows_private, expected):
    addresses = [*LINK_LOCAL, "100.100.100.200", "168.63.129.16", *PRIVATE, *DISGUISED, *INTERNET]
    targets = Targets(allows_private=allows_private)
    assert [address for address in addresses if allows(targets, network, address)] == expected


@pytest.mark.parametrize("entries", ["10.0.0.0/8", "*.test", "other.test", "0.0.0.0/0 ::/0", "169.254.0.0/16 [::1]"])
def test_listed_targets_mean_the_same_as_in_the_agent(network, entries):
    addresses, agent = LINK_LOCAL + PRIVATE + DISGUISED + INTERNET, AgentTargets(entries.split())
    expected = [agent.allows("host.test", ip_address(address)) for address in addresses]
    assert [allows(Targets(entries.split()), network, address) for address in addresses] == expected


def test_documentation_lists_the_keys_of_each_type():
    text = (Path(__file__).parents[3] / "docs/reference/receivers.md").read_text("utf-8")
    rows = re.findall(r"^\| (`.*?) \|(.*)$", text.partition("| `type` |")[2].partition("\n\n")[0], re.MULTILINE)
    keys = {
        name: {"send_resolved", *re.findall(r"\w+", cells)}
        for names, cells in rows
        for name in re.findall(r"\w+", names)
    }
    assert keys == {name: set(type_keys.all) for name, type_keys in TYPES.items()}
