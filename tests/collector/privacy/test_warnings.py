"""Valid rules that probably have no effect."""

import pytest
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_instrumentation.privacy import rules_parser


@pytest.fixture
def load(tmp_path):
    def load(text):
        (tmp_path / "privacy.yaml").write_text(text)
        return PrivacyPolicy(tmp_path / "privacy.yaml")

    return load


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("\u201cuser.id\u201d", "quotes"),
        ("user.id\u200b", "invisible"),
        ("user.id\u00a0email", "invisible"),
        ("user.id client.address", "commas"),
        ("user.id;email", "commas"),
        (r"^user\..*$", "regular expressions"),
        (".*password", "regular expressions"),
        ("user.id|email", "regular expressions"),
        ("user.{id}", "braces"),
        ("user.", "only names"),
        ("user.id=4711", "only names"),
        ("x\u2013user", "dash"),
        ("user[.id", "bracket"),
    ],
)
def test_server_and_instrumentation_warn_of_a_mistyped_name(load, name, reason, caplog, monkeypatch):
    text, sender_warnings = f"- mask: a\n- drop: {name}", []
    monkeypatch.setattr(rules_parser, "warn", sender_warnings.append)
    rules_parser.parse_rules(text, bytes)
    (warning,) = load(text).warnings("shop")
    assert reason in warning
    assert caplog.messages == [warning]
    assert sender_warnings[0].endswith(warning.removeprefix("privacy_file"))


@pytest.mark.parametrize(
    ("text", "count"),
    [
        ("- drop: [user.*, '*[._-]email', '@m', größe, 'first[ ]name', 'a[[]0]', k8s.io/name, span:name]", 0),
        ('- drop_spans: GET /orders/{id}\n- drop_logs: \'*"level":"debug"*\'', 0),
        ("- keep: user.id\n- drop: user.*", 0),
        ("- keep: user.*\n- drop: user.id", 1),
        ("- drop_spans: [^GET /health, \u201cping\u201d]", 2),
        ("- drop_spans: {url path: /health}", 1),
    ],
)
def test_only_suspect_rules_have_warnings(load, text, count):
    assert len(load(text).warnings("shop")) == count


def test_rules_below_a_heading_apply_to_all_tenants(load):
    policy = load("rules:\n- drop: a")
    assert policy.rewriters("shop")
    assert "is taken for a heading" in policy.warnings("shop")[0]
    policy = load("rules:\n- drop: a\n'*': []")
    assert (policy.rewriters("shop"), policy.warnings("shop")) == ([], [])


def test_only_the_log_names_the_tenants_that_have_rules(load, caplog):
    policy = load("defualt:\n- drop: a b")
    assert "rules for the tenants defualt, but none for default" in caplog.text
    assert policy.warnings("default") == ["privacy_file has rules only for other tenants"]
