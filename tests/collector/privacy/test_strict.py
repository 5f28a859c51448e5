"""What the preset changes and what it leaves."""

import json
import re

import pytest
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.signals import LOGS, METRICS, TRACES

from tests.collector.privacy.otlp_values import (
    KEY,
    decode_attributes,
    encode_attributes,
    rewrite,
    rewrite_attributes,
    rewrite_body,
    rewrite_span,
)
from tests.collector.privacy.strict_texts import HARMLESS, PERSONAL
from tests.support.logs import logs_request, record
from tests.support.spans import CLIENT, SERVER, request, span


@pytest.fixture(scope="module")
def strict():
    return PrivacyPolicy(is_strict=True, key=KEY).rewriters("default")[0]


def rewrite_everywhere(rules, text):
    stored = rewrite_span(rules, {"note": text, "list": [text]}, text)
    attributes = decode_attributes(stored.attributes)
    message = json.loads(rewrite_body(rules, json.dumps({"msg": text})))["msg"]
    return {stored.name, attributes["note"], *attributes["list"], rewrite_body(rules, text), message}


def test_harmless_texts_stay(strict):
    assert [stored for text in HARMLESS if (stored := rewrite_everywhere(strict, text)) != {text}] == []


def test_personal_values_are_found_in_every_text(strict):
    assert {text: rewrite_attributes(strict, {"note": text})["note"] for text in PERSONAL} == PERSONAL
    assert [stored for text in PERSONAL for stored in rewrite_everywhere(strict, text) if "zq7" in stored] == []


def test_flags_measurements_and_names_of_checks_stay(strict):
    harmless = {"time_to_first_token": 2, "refresh_token": 0.42, "job.sendEmail": False, "has_password": "true"}
    harmless |= {"size": 4000787030002, "resource.ip": "x"}
    assert rewrite_attributes(strict, harmless | {"user.id": 7.0}) == harmless
    assert json.loads(rewrite_body(strict, json.dumps(harmless | {"user.id": 7}))) == harmless
    assert rewrite_attributes(strict, {"check.name": "al@shop.example"}) == {"check.name": "al@shop.example"}


def test_names_match_in_each_spelling(strict):
    names = dict.fromkeys(["user_id", "user-id", "userId", "request.user.id"], "x")
    others = dict.fromkeys(["client_address", "header.x-user-id", "auth.token", "url_query", "context_username"], "x")
    assert rewrite_attributes(strict, names | others) == {}
    assert rewrite_attributes("drop: ssn", {"customer.ssn": "x", "SSN": "x"}) == {}
    assert rewrite_attributes("drop: [user.id, name]", names | {"service.name": "x"}) == {"service.name": "x"}


def test_arguments_and_queries_are_masked(strict):
    sent = {"args": ["app", "--password", "a b", "--port", "80"], "error": "no https://a.example/b?q=al&n={n}."}
    stored = {"args": ["app", "--password", "***", "--port", "80"], "error": "no https://a.example/b?q=***&n={n}."}
    assert rewrite_attributes(strict, sent) == stored
    assert rewrite_body(strict, '{"req": {"url": "/b?q=al"}}') == '{"req":{"url":"/b?q=***"}}'


def test_star_and_keep_leave_the_pairs_in_an_attribute():
    rules = "[{keep: a}, {truncate: b}, {drop: n}, {drop: '*'}]"
    assert rewrite_attributes(rules, {"a": "m=1 n=2", "b": "m=1 n=2"}) == {"a": "m=1 n=2", "b": "m=1 n=***"}


def test_json_array_stays_valid(strict):
    line = json.dumps([{"a": 1, "email": "x", "token": ["]"]}, {"user": {"id": 7, "a": 2}}, {"user_id": 7}], indent=1)
    assert json.loads(rewrite_body(strict, line)) == [{"a": 1}, {"user": {"a": 2}}, {}]


def test_message_does_not_repeat_a_dropped_value(strict):
    assert rewrite_body(strict, '{"@m": "User 4711 of 47110", "UserId": 4711}') == '{"@m":"User *** of 47110"}'
    sent = logs_request({"shop": [record("alice left", attributes={"UserName": "alice"}), record("alice")]})
    records = rewrite(strict, LOGS, sent).resource_logs[0].scope_logs[0].log_records
    assert [item.body.string_value for item in records] == ["*** left", "alice"]


@pytest.mark.parametrize("action", ["drop", "mask", "hash"])
def test_message_does_not_repeat_a_value_that_a_rule_of_the_user_hides(action):
    rules, attributes = f"{action}: customer.email", {"customer.email": "al@shop.example"}
    line = rewrite_body(rules, json.dumps({"msg": "paid by al@shop.example", **attributes}))
    sent = logs_request({"shop": [record("paid by al@shop.example", attributes=attributes)]})
    (stored,) = rewrite(rules, LOGS, sent).resource_logs[0].scope_logs[0].log_records
    assert json.loads(line)["msg"] == stored.body.string_value == "paid by ***"


@pytest.mark.parametrize("rules", ["[{keep: body}, {drop: '*'}]", "drop: log.record.original"])
def test_message_stays_if_a_rule_drops_its_copy_or_all_attributes(rules):
    sent = logs_request({"shop": [record("order paid", attributes={"log.record.original": "order paid"})]})
    (stored,) = rewrite(rules, LOGS, sent).resource_logs[0].scope_logs[0].log_records
    assert (stored.body.string_value, len(stored.attributes)) == ("order paid", 0)


def test_peer_stays_only_if_it_is_a_server(strict):
    spans = [span(kind=kind, attributes={"network.peer.address": "10.0.0.1"}) for kind in (CLIENT, SERVER)]
    stored = rewrite(strict, TRACES, request({"shop": spans})).resource_spans[0].scope_spans[0].spans
    assert [len(item.attributes) for item in stored] == [1, 0]


@pytest.mark.parametrize(("key", "stem"), [("to", "/[mail]"), ("client_address", "***"), ("http_target", "/[mail]")])
def test_different_series_stay_different(strict, key, stem):
    points = [{"attributes": encode_attributes({key: f"/{user}@shop.example"})} for user in "ab"]
    metric = {"name": "m", "gauge": {"data_points": points}}
    sent = METRICS.request_type(resource_metrics=[{"scope_metrics": [{"metrics": [metric]}]}])
    stored = rewrite(strict, METRICS, sent).resource_metrics[0].scope_metrics[0].metrics[0].gauge.data_points
    labels = {decode_attributes(point.attributes)[key] for point in stored}
    assert [re.sub("~[0-9a-f]{16}", "", label) for label in labels] == [stem, stem]


def test_suffix_survives_a_restart_and_depends_on_the_key(tmp_path):
    def name_service(file):
        (rewriter,) = PrivacyPolicy(is_strict=True, suffix_key_path=tmp_path / file).rewriters("default")
        return rewrite_attributes(rewriter, {"service.name": "al@shop.example"})

    assert name_service("first") == name_service("first") != name_service("second")
