import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_instrumentation.privacy import actions
from spanhouse_instrumentation.privacy.censor import censor_attributes
from spanhouse_instrumentation.privacy.rules import Rule, Rules
from spanhouse_instrumentation.privacy.rules_parser import ACTIONS
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.settings import Settings

VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.binary(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(max_size=3), inner),
    max_leaves=8,
)
KEYS = st.text("ab.*", max_size=4)


def censor(text, *, defaults=True):
    result = create_censor(Settings(privacy_rules=text, privacy_defaults=defaults))
    assert isinstance(result, Rules)
    return result


def test_first_matching_rule_decides():
    rules = censor("- keep: http.request.header.accept\n- drop: http.request.header.*\n- mask: http.*\n")
    attributes = {
        "http.request.header.accept": "text/html",
        "http.request.header.cookie": "a=b",
        "http.route": "/x",
        "a": 1,
    }
    assert censor_attributes(rules, attributes) == {
        "http.request.header.accept": "text/html",
        "http.route": "***",
        "a": 1,
    }


def test_user_and_client_are_dropped_by_default():
    names = ["user.id", "enduser.id", "client.address", "http.client_ip", "net.peer.ip"]
    assert censor_attributes(create_censor(Settings()), dict.fromkeys([*names, "server.address"], "x")) == {
        "server.address": "x"
    }
    assert censor_attributes(create_censor(Settings(privacy_defaults=False)), {"user.id": "x"}) == {"user.id": "x"}


def test_default_drops_need_rule_with_full_name():
    rules = censor("- truncate: '*'\n- ip_prefix: client.address\n")
    assert censor_attributes(rules, {"client.address": "203.0.113.9", "user.id": "x"}) == {
        "client.address": "203.0.113.0/24"
    }


def test_secrets_are_scrubbed_before_truncation_and_regardless_of_order():
    rules = censor("- truncate: shop.note\n  to: 12\n- keep: order.id\n- hash: mail\n- scrub: '*'\n")
    card = "4111111111111111"
    attributes = censor_attributes(
        rules, {"shop.note": f"card {card}", "order.id": card, "mail": "a@b.example", "other": card}
    )
    mail_hash = attributes.pop("mail")
    assert attributes == {"shop.note": "card [card]", "order.id": card, "other": "[card]"}
    assert mail_hash != censor_attributes(rules, {"mail": "c@b.example"})["mail"]


def test_url_rule_drops_separate_query_and_fragment():
    attributes = {"url.path": "/orders/1", "url.query": "token=abc", "url.fragment": "token=abc"}
    assert censor_attributes(censor("- url: url.*\n- scrub: '*'\n"), attributes) == {"url.path": "/orders/{id}"}


def test_any_scrub_rule_applies_to_texts():
    text = "GET /users/a@shop.example"
    assert censor("- scrub: exception.*").text(text) == "GET /users/[mail]"
    assert censor("- mask: '*'").text(text) == text


def test_items_and_members_are_censored_separately():
    rules = censor("- mask: [secret, user.email]\n- url: links\n")
    attributes = {
        "secret": {"a": 1, "b": ["c"]},
        "user": {"id": 7, "email": "a@b.example", "plan": "free", "since": None},
        "links": ["/orders/1", "/orders"],
    }
    assert censor_attributes(rules, attributes) == {
        "secret": {"a": "***", "b": ("***",)},
        "user": {"email": "***", "plan": "free", "since": None},
        "links": ("/orders/{id}", "/orders"),
    }


def test_rules_count_hits():
    rules = censor("- drop: a\n- scrub: '*'\n", defaults=False)
    censor_attributes(rules, {"a": 1, "b": "x@y.example", "c": "clean"})
    rules.text("x@y.example")
    assert [(rule.name, rule.hits) for rule in rules.rules] == [("drop", 1), ("scrub", 2)]


@pytest.mark.slow
@given(st.lists(st.tuples(st.sampled_from(ACTIONS), KEYS), max_size=4), KEYS, VALUES)
def test_any_value_has_stable_result(rules_by_action, key, value):
    rules = create_censor(
        Settings(privacy_rules="\n".join(f"- {action}: '{name}'" for action, name in rules_by_action) + "\n")
    )
    assert repr(rules.attribute(key, value)) == repr(rules.attribute(key, value))


@pytest.mark.slow
@given(KEYS, st.dictionaries(KEYS, st.integers()))
def test_dropped_attributes_are_absent(name, attributes):
    rule = Rule("drop", (name,))
    assert [key for key in censor_attributes(Rules([rule]), attributes) if rule.matches(key)] == []


def test_recursive_value_is_masked(monkeypatch):
    endless = []
    endless.append(endless)
    assert "***" in repr(Rules([Rule("mask", ("*",), actions.mask)]).attribute("a", endless))


def test_failing_action_drops_value(monkeypatch):
    monkeypatch.setenv("SPANHOUSE_OTEL_CONTAIN", "1")

    def broken(value):
        raise RuntimeError

    rules = Rules([Rule("scrub", ("*",), broken)])
    assert (rules.attribute("a", 1), rules.text("name")) == (None, "***")
