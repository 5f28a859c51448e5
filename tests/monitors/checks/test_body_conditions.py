"""Conditions for the body, from the checks file to the result of an agent."""

import json

import pytest
from spanhouse_monitors.checks.definition import StoredDefinition

from tests.agent.checks.servers import attempt, replying, serving
from tests.monitors.checks.definitions import define, error_of

HEALTH = '{"status": "grün", "ready": true, "error": null, "queues": [{"length": 7}], "db.main": {"version": "16"}}'


def error_type(expect, body=HEALTH, content_type="application/json", stays=False):
    response = f"HTTP/1.1 200 OK\r\nContent-Type: {content_type}\r\n\r\n{body}".encode()
    with serving(replying(response, stays=stays)) as port:
        check = define(f"http: 'http://127.0.0.1:{port}', timeout: 2m, expect: {json.dumps(expect)}")
        failure = attempt(**check.for_agent()).failure
    return failure and failure.type


@pytest.mark.parametrize(
    ("key", "met", "unmet"),
    [
        ("body_excludes", "rot", "grün"),
        ("body_matches", r'(?i)"LENGTH": \d\b', r"^status"),
        ("body_json", "status == grün", 'status != "grün"'),
        ("body_json", "$.ready==true", "ready == 1"),
        ("body_json", ".error == null", "warning != null"),
        ("body_json", ["queues[0].length <= 7", "queues[-1].length == 7.0"], ["ready == true", "queues[0].length > 7"]),
        ("body_json", "queues != []", "queues[1].length < 9"),
        ("body_json", '["db.main"].version == "16"', "$['db.main'].version > 1"),
    ],
)
def test_condition_decides_the_result(key, met, unmet):
    assert (error_type({key: met}), error_type({key: unmet})) == (None, "content")


@pytest.mark.parametrize("body", ["", "<html>", "[" * 100_000], ids=["empty", "html", "nested"])
def test_invalid_json_is_down(body):
    assert error_type({"body_json": "$ != 1"}, body) == "content"


@pytest.mark.slow
def test_expression_that_backtracks_without_end_is_unknown():
    assert error_type({"body_matches": "(x+)+y"}, "x" * 100) == "invalid"


def test_absence_of_a_text_is_not_claimed_for_a_part_of_the_body():
    assert error_type({"body_excludes": "failed"}, " " * 2**20 + "failed") == "unsupported"


@pytest.mark.slow
def test_stream_is_read_until_it_matches():
    assert error_type({"body_matches": r"id: \d"}, ":\n" * 50_000 + "id: 1", "text/event-stream", stays=True) is None


@pytest.mark.parametrize("key", ["body_excludes", "body_matches", "body_json"])
def test_stored_condition_reaches_the_agent(key):
    stored = StoredDefinition.model_validate({"http": "http://shop", "expect": {key: "a == 1"}})
    text = stored.model_dump_json(exclude_unset=True)
    assert StoredDefinition.model_validate_json(text) == stored
    assert define(text[1:-1]).for_agent()["expect"][key]


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("expect: {body_matches: '(a'}", "invalid regular expression"),
        ("expect: {body_matches: '[[:digit:]]'}", "not supported"),
        ("expect: {body_json: 'a[*] == 1'}", "expected a path"),
        ("expect: {body_json: 'a != 1 and b != 2'}", "one word or JSON"),
        ("expect: {body_json: 'a < NaN'}", "needs a number"),
        ("method: HEAD, expect: {body_excludes: a}", "has no body"),
    ],
)
def test_invalid_condition_is_rejected(keys, message):
    assert message in error_of(f"checks: {{shop: {{http: 'http://shop', {keys}}}}}")
