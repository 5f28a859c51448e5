import sys

import pytest
from spanhouse_alerting.routing.alertmanager_file import read_alertmanager_file
from spanhouse_alerting.templates import TemplateError
from spanhouse_runtime.config_file import InvalidFile

from tests.alerting.delivery.recipients import destinations, send

URL = "http://127.0.0.1:1/hunter2"


@pytest.fixture
def read(tmp_path):
    def read(entries, settings="{}"):
        path = tmp_path / "alertmanager.yml"
        path.write_text(f"global: {settings}\nroute: {{receiver: team}}\nreceivers:\n- name: team\n  {entries}\n")
        return read_alertmanager_file(path).receivers[0]

    return read


def test_entries_inherit_global_settings_unless_they_have_their_own(read, tmp_path):
    receiver = read(
        "email_configs: [{to: a@x.test, from: ''},"
        " {to: b@x.test, from: c@x.test, auth_password: own, require_tls: true}]\n"
        f"  slack_configs: [{{}}, {{api_url: '{URL}', http_config: {{}}}}]",
        "{smtp_from: s@x.test, smtp_smarthost: '127.0.0.1:25', smtp_auth_password_file: mail, smtp_require_tls: false,"
        " slack_api_url_file: slack, http_config: {bearer_token: token}, webex_api_url: ignored}",
    )
    inherited, own = receiver.email_configs
    assert (inherited.from_, inherited.require_tls) == ("s@x.test", False)
    assert inherited.auth_password_file == tmp_path / "mail"
    assert (own.from_, own.require_tls, own.auth_password_file) == ("c@x.test", True, None)
    assert own.smarthost == "127.0.0.1:25"
    inherited, own = receiver.slack_configs
    assert inherited.api_url_file == tmp_path / "slack"
    assert inherited.http_config.bearer_token.get_secret_value() == "token"
    assert (own.api_url_file, own.http_config.bearer_token) == (None, None)


def test_send_resolved_has_the_defaults_of_alertmanager_and_secrets_are_masked(read):
    receiver = read(
        "email_configs: [{to: a@x.test, from: b@x.test, smarthost: '127.0.0.1:25', auth_password: hunter2}]\n"
        f"  webhook_configs: [{{url: '{URL}', http_config: {{basic_auth: {{password: hunter2}}}}}}]\n"
        f"  slack_configs: [{{api_url: '{URL}', http_config: {{http_headers: {{Key: {{secrets: [hunter2]}}}}}}}}]\n"
        f"  discord_configs: [{{webhook_url: '{URL}', http_config: {{authorization: {{credentials: hunter2}}}}}}]\n"
        f"  pagerduty_configs: [{{routing_key: hunter2, url: '{URL}', http_config: {{proxy_url: '{URL}'}}}}]"
    )
    resolving = [name for name, entry in receiver.integrations.items() if entry.send_resolved]
    assert resolving == ["webhook[0]", "discord[0]", "pagerduty[0]"]
    assert "hunter2" not in repr(receiver) + receiver.model_dump_json()


@pytest.mark.parametrize(
    ("entries", "problem"),
    [
        (
            "victorops_configs: [{api_key: hunter2}]",
            "victorops_configs is not supported; use webhook_configs.*`alertmanagers`",
        ),
        ("webhooks: []", "the key webhooks is unknown"),
        ("webhook_configs: [{}]", r"receiver 'team': webhook_configs\[0\]: url is missing$"),
        ("webhook_configs: [{url: hunter2}]", r":5: .*webhook_configs\[0\].url: expected a URL"),
        (f"webhook_configs: [{{url: '{URL}', url_file: a}}]", "either url or url_file"),
        (f"webhook_configs: [{{url: '{URL}', http_config: {{oauth2: {{}}}}}}]", "client_id: this key is missing"),
        (f"webhook_configs: [{{url: '{URL}', http_config: {{basic_auth: {{}}, bearer_token: a}}}}]", "only one of"),
        (f"webhook_configs: [{{url: '{URL}', http_config: {{tls_config: {{cert_file: a}}}}}}]", "both cert_file and"),
        ("webhook_configs: [{url: 'http://hunter2{{ .Status }}/'}]", "a template can only follow the host"),
        (f"webhook_configs: [{{url: '{URL}', http_config: {{basic_auth: {{password_ref: a}}}}}}]", "use password_file"),
        ("msteams_configs: [{webhook_url: hunter2}]", "use msteamsv2_configs"),
        ("telegram_configs: [{bot_token: hunter2}]", "chat_id is missing"),
        ("opsgenie_configs: [{api_key: hunter2, responders: [{type: group, name: a}]}]", "must be one of team"),
        (f"slack_configs: [{{api_url: '{URL}', app_token: hunter2}}]", "either api_url or app_token"),
        ("slack_configs: [{channel: a}]", "api_url is missing, and so is global.slack_api_url"),
        ("email_configs: [{to: a@x.test}]", "from is missing, and so is global.smtp_from"),
        ("email_configs: [{smarthost: mail}]", "smarthost: expected a host and a port"),
        ("pagerduty_configs: [{routing_key: ''}]", "routing_key or service_key is missing"),
    ],
)
def test_invalid_entry_is_rejected_with_its_cause(read, entries, problem):
    with pytest.raises(InvalidFile, match=problem) as error:
        read(entries)
    assert "hunter2" not in str(error.value)


@pytest.mark.parametrize("entry", [{"text": "{{ if }}"}, {"fields": [{"title": "a", "value": '{{ template "b" . }}'}]}])
def test_invalid_template_is_rejected_with_its_receiver(entry):
    with pytest.raises(TemplateError, match=r"receiver 'team': slack\[0\]: "):
        destinations(slack_configs=[{"api_url": URL, **entry}])


def test_keys_without_an_effect_cause_one_warning_each(read, tmp_path):
    read(
        "slack_configs: [{api_url: 'http://me:hunter2@chat.test/', update_message: true}]\ntracing: {insecure: true}",
        "{jira_api_url: a, http_config: {enable_http2: true, no_proxy: a, tls_config: {min_version: TLS10}}}",
    )
    keys = [location[-1] for location, _ in read_alertmanager_file(tmp_path / "alertmanager.yml").warnings]
    assert keys == ["tracing", "jira_api_url", "no_proxy", "enable_http2", "min_version", "api_url", "update_message"]


@pytest.mark.parametrize(
    ("entries", "key"),
    [
        ("discord_configs: [{webhook_url_file: missing}]", "webhook_url_file"),
        ("telegram_configs: [{bot_token: <secret>, chat_id: 1}]", "bot_token"),
        ("opsgenie_configs: [{api_key: a, priority: high}]", "priority"),
        ("pagerduty_configs: [{routing_key: a, service_key: b}]", "routing_key"),
        (f"mattermost_configs: [{{webhook_url: '{URL}', priority: {{requested_ack: true}}}}]", "requested_ack"),
        ("email_configs: [{to: a@x.test, from: b@x.test, smarthost: 'a:1', headers: {cc: c@x.test}}]", "Cc"),
    ],
)
def test_setting_that_would_not_work_causes_a_warning(read, tmp_path, entries, key):
    read(entries)
    assert [location[-1] for location, _ in read_alertmanager_file(tmp_path / "alertmanager.yml").warnings] == [key]


def test_global_slack_token_does_not_go_to_a_webhook(read):
    app, webhook = read(f"slack_configs: [{{}}, {{api_url: '{URL}'}}]", "{slack_app_token: xoxb}").slack_configs
    assert (app.api_url, app.app_token.get_secret_value(), webhook.app_token) == (app.app_url, "xoxb", None)


def test_label_without_a_value_stays_a_condition(read, tmp_path):
    read("\ninhibit_rules: [{target_match: {team: }}]")
    [rule] = read_alertmanager_file(tmp_path / "alertmanager.yml").inhibit_rules
    assert rule.target_match == {"team": ""}


PLUGIN = """
from spanhouse_alerting.files.integrations import Integration

class Pager(Integration):
    number: int
    text: str = "{{ .Status }}"

    def send(self, message):
        return f"{100 // self.number} {message.render(self.text)}"
"""


def test_entry_point_adds_a_type(read, tmp_path, monkeypatch):
    (tmp_path / "pager_plugin.py").write_text(PLUGIN)
    metadata = tmp_path / "pager_plugin-1.dist-info"
    metadata.mkdir()
    (metadata / "METADATA").write_text("Name: pager-plugin\nVersion: 1\n")
    (metadata / "entry_points.txt").write_text(
        "[spanhouse.receivers]\npager = pager_plugin:Pager\ntelegram = pager_plugin:Pager\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    try:
        assert send(pager_configs=[{"number": 4}]).response == "25 firing"
        assert send(telegram_configs=[{"number": 5}]).response == "20 firing"
        failure = send(pager_configs=[{"number": 0}])
        assert (failure.integration, failure.is_delivered) == ("pager[0]", False)
        assert failure.response.startswith("ZeroDivisionError")
        with pytest.raises(InvalidFile, match=r":5: receivers\[0\].pager_configs\[0\].number"):
            read("pager_configs: [{number: many}]")
    finally:
        sys.modules.pop("pager_plugin", None)
