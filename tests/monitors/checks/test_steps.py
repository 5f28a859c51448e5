"""HTTP checks with steps and conditions for headers, from the checks file to the result of an agent."""

import json

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_agent.checks.run import Run
from spanhouse_agent.delivery.encoding import encode_spans

from tests.agent.checks.servers import cause
from tests.monitors.checks.definitions import error_of, error_type, run
from tests.monitors.checks.sites import website

TOKEN = 'a"b/ü &'
HEADERS = [("Set-Cookie", "session=1"), ("Location", "/orders/7?a=b"), ("Vary", "Accept"), ("vary", "Origin")]
PAGES = {"/login": (201, HEADERS, json.dumps({"token": TOKEN, "ids": [7], "none": None})), "/broken": (500, [], "")}
LOGIN = {"name": "sign in", "url": "/login", "body": "ann", "extract": {"token": "json token"}}


@pytest.fixture
def site():
    with website(dict(PAGES)) as site:
        yield site


@pytest.mark.parametrize(
    ("met", "unmet"),
    [
        ("VARY == Accept, Origin", "vary==Accept"),
        ("vary != Accept", "age != 1"),
        ("vary contains Origin", "vary contains origin"),
        ("vary excludes Cookie", "vary excludes Accept"),
        (r"location matches ^/orders/\d", r"location matches ^\d"),
        (["vary exists", "age absent"], ["vary exists", "vary absent"]),
        ("location exists", "age exists"),
    ],
)
def test_condition_for_headers_decides_the_result(site, met, unmet):
    errors = [error_type({"http": f"{site.url}/login", "expect": {"headers": headers}}) for headers in (met, unmet)]
    assert errors == [None, "content"]


def test_steps_pass_on_values_and_cookies(site):
    sources = {"token": "json $.token", "next": "header location", "id": r"regex \[(\d+)\]", "ids": "json ids"}
    as_json, as_form = ({"Content-Type": f"application/{name}"} for name in ("json", "x-www-form-urlencoded"))
    steps = [
        LOGIN | {"extract": sources},
        {"name": "follow", "url": "${next}", "headers": {"authorization": "Bearer ${id}", "x-key": "b"}},
        {"name": "json", "url": "/a/${token}", "headers": as_json, "body": '{"token": "${token}", "ids": ${ids}}'},
        {"name": "form", "headers": as_form, "body": "token=${token}"},
    ]
    assert cause(run({"http": f"{site.url}/start", "headers": {"X-Key": "a"}, "steps": steps})) is None
    lines, headers, bodies = zip(*site.requests, strict=True)
    assert lines == ("POST /login", "GET /orders/7?a=b", "POST /a/a%22b%2F%C3%BC%20%26", "POST /start")
    assert [request.get_all("x-key") for request in headers] == [["a"], ["b"], ["a"], ["a"]]
    assert (headers[1]["authorization"], headers[1]["cookie"]) == ("Bearer 7", "session=1")
    assert (json.loads(bodies[2]), bodies[3]) == ({"token": TOKEN, "ids": [7]}, "token=a%22b%2F%C3%BC%20%26")


@pytest.mark.parametrize(
    ("step", "failure"),
    [
        ({"url": "/broken"}, ("status", "the status is 500 Internal Server Error, expected 200-299")),
        ({"expect": {"body": "no"}}, ("content", "the body does not contain 'no'")),
        ({"url": "/login", "extract": {"a": "json none"}}, ("content", "the response has no value for `json none`")),
        ({"extract": {"a": "header age"}}, ("content", "the response has no value for `header age`")),
        ({"url": "http://[${token}"}, ("content", "the values of earlier steps do not give a valid HTTP URL")),
    ],
)
def test_first_failure_ends_the_run_and_names_its_step(site, step, failure):
    result = run({"http": site.url, "steps": [LOGIN, {"name": "b"} | step, {"name": "c", "url": "/last"}]})
    assert cause(result) == (failure[0], f"step 'b': {failure[1]}")
    assert "GET /last" not in [line for line, _, _ in site.requests]


@pytest.mark.parametrize(("location", "path"), [("status/7", "/app/status/7"), ("/b", "/b"), ("?a", "/app/orders?a")])
@pytest.mark.parametrize("is_foreign", [True, False])
def test_url_is_relative_to_its_response(site, location, path, is_foreign):
    steps = [{"name": "a", "extract": {"next": "header location"}}, LOGIN, {"name": "b", "url": "${next}"}]
    with website() as other:
        app = other if is_foreign else site
        site.pages["/"] = 302, [("Location", f"{app.url}/app/orders")], ""
        app.pages["/app/orders"] = 201, [("Location", location)], ""
        assert error_type({"http": site.url.replace("//", "//a:b@"), "steps": steps}) is None
    line, headers, _ = app.requests[-1]
    assert (line, headers["authorization"]) == (f"GET {path}", None if is_foreign else "Basic YTpi")


@pytest.mark.parametrize(
    ("content_type", "value"),
    [("text/html; charset=utf-8", "/a?b&c&copy=+"), ("application/atom+xml", "/a?b&c&copy=+"), ("text/plain", None)],
)
def test_character_references_of_markup_are_decoded(site, content_type, value):
    raw = "/a?b&amp;c&copy=&#x2B;"
    site.pages["/"] = 200, [("Content-Type", content_type)], f'<form action="{raw}">'
    steps = [
        {"name": "form", "extract": {"next": 'regex action="(.+)"'}},
        {"name": "text", "url": "${next}", "body": "${next}"},
        {"name": "xml", "headers": {"content-type": "text/xml"}, "body": "${next}"},
    ]
    assert error_type({"http": site.url, "steps": steps}) is None
    assert [body for _, _, body in site.requests] == ["", value or raw, raw]
    assert site.requests[1][0] == f"POST {value or raw.partition('#')[0]}"


def test_steps_inherit_expectations(site):
    keys = {"http": site.url, "expect": {"status": 200}}
    assert error_type(keys | {"steps": [LOGIN]}) == "status"
    assert error_type(keys | {"steps": [LOGIN | {"expect": {"status": 201}}]}) is None


def test_value_is_not_expanded_again(site, tmp_path):
    (tmp_path / "secret").write_text('pass"word')
    reference = f"${{file:{tmp_path}/secret}}"
    site.pages["/login"] = 200, [], json.dumps({"token": reference})
    headers = {"x-key": "${token}", "content-type": "application/json"}
    step = {"name": "b", "headers": headers, "body": f'["${{token}}", "{reference}"]'}
    assert error_type({"http": site.url, "steps": [LOGIN, step]}) is None
    assert (site.requests[1][1]["x-key"], json.loads(site.requests[1][2])) == (reference, [reference, 'pass"word'])


def test_value_cannot_add_a_header(site):
    site.pages["/login"] = 200, [], json.dumps({"token": "a\r\nb: c"})
    assert error_type({"http": site.url, "steps": [LOGIN, {"name": "b", "headers": {"a": "${token}"}}]}) == "invalid"


def test_url_from_a_value_must_be_allowed_and_gets_no_headers_of_the_check(site):
    with website(host="127.0.0.2") as other:
        site.pages["/login"] = 200, [], json.dumps({"token": other.url})
        keys = {"http": site.url, "headers": {"x-key": "a"}, "steps": [LOGIN, {"name": "b", "url": "${token}/b"}]}
        assert (error_type(keys, targets=["127.0.0.1"]), other.requests) == ("not_allowed", [])
        assert error_type(keys) is None
    assert [(line, headers["x-key"]) for line, headers, _ in other.requests] == [("GET /b", None)]


def test_steps_of_a_run_form_one_trace(site):
    keys = {"http": site.url, "service": "shop", "steps": [LOGIN, {"name": "buy", "url": "/broken"}]}
    attempt = run(keys, traceparent=f"00-{'11' * 16}-{'22' * 8}-01")
    check_run = Run(attempt.check, "berlin", 1, [(1, attempt)], attempt.failure, b"\x11" * 16, b"\x22" * 8)
    request = ExportTraceServiceRequest.FromString(encode_spans({}, check_run.report(end=2)[1]).body)

    root, *steps = request.resource_spans[0].scope_spans[0].spans
    assert [(span.name, span.parent_span_id, bool(span.status.message)) for span in (root, *steps)] == [
        ("check shop", b"", True),
        ("step sign in", root.span_id, False),
        ("step buy", root.span_id, True),
    ]
    assert steps[0].end_time_unix_nano <= steps[1].start_time_unix_nano
    sent = [headers["traceparent"] for _, headers, _ in site.requests]
    assert sent == [f"00-{root.trace_id.hex()}-{span.span_id.hex()}-01" for span in steps]
    assert attempt.status == 500
    assert attempt.duration >= sum(step.duration for _, step in attempt.steps) > 0


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("steps: [{name: a, url: '/${id}', extract: {id: json a}}]", ".steps[0].url: no earlier step extracts id"),
        ("steps: [{name: a}, {name: a}]", ".steps[1].name: an earlier step has the same name"),
        ("steps: [{name: a, url: shop.example/a}]", "expected a path that begins with /"),
        ("steps: [{name: a, url: '/${file:/a}'}]", "can only refer to values"),
        ("steps: [{name: a, extract: {id: a.b}}]", "expected `json PATH`"),
        ("steps: [{name: a, extract: {id: 'regex ('}}]", "invalid regular expression"),
        ("steps: [{name: a, status: 200}]", "write it under `expect`"),
        ("steps: [{name: a}], body: b", ".body: a check with steps sends only their requests"),
        ("expect: {headers: 'age < 1'}", "expected a header and a condition"),
    ],
)
def test_invalid_check_is_rejected(keys, message):
    assert message in error_of(f"checks: {{shop: {{http: 'http://shop', {keys}}}}}")


@pytest.mark.parametrize("has_steps", [False, True])
def test_urls_with_the_name_of_the_host_header_stay_on_the_server(site, has_steps):
    with website() as balancer, website() as other:
        keys = {"http": site.url, "headers": {"Host": f"127.0.0.1:{balancer.port}"}}
        if has_steps:
            start = {"name": "start", "follow_redirects": False, "extract": {"next": "header location"}}
            keys["steps"] = [start, {"name": "follow", "url": "${next}"}]
        errors = []
        for destination in (balancer, other):
            site.pages["/"] = (302, [("Location", f"{destination.url}/broken")], "")
            errors.append(error_type(keys))
    assert errors == ["status", None]
    assert not balancer.requests
