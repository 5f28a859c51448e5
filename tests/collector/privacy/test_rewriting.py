import json
import secrets
from itertools import count

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.schema import TEXT_NAMES
from spanhouse_collector.signals import LOGS, METRICS, TRACES
from spanhouse_runtime.varint import encode_field

from tests.collector.privacy.otlp_values import (
    KEY,
    create_rewriter,
    decode,
    decode_attributes,
    encode,
    encode_attributes,
    rewrite,
    rewrite_attributes,
    rewrite_body,
    rewrite_span,
)
from tests.support.spans import request, span

MARKER = "marker@shop.example"


def fill(message, attributes, text):
    """Give every place of a message these attributes or this text."""
    for field in message.DESCRIPTOR.fields:
        value, type_name = getattr(message, field.name), field.message_type and field.message_type.name
        if type_name == "KeyValue":
            value.extend(encode_attributes(attributes))
        elif type_name == "AnyValue":
            value.CopyFrom(encode(attributes))
        elif field.name == "metrics":
            for kind in ("gauge", "sum", "histogram", "exponential_histogram", "summary"):
                metric = fill(value.add(), attributes, text)
                fill(getattr(metric, kind), attributes, text)
        elif type_name and not field.containing_oneof:
            fill(value.add() if field.is_repeated else value, attributes, text)
        elif field.type == field.TYPE_STRING:
            value.append(text) if field.is_repeated else setattr(message, field.name, text)
    return message


@pytest.mark.parametrize("signal", [TRACES, LOGS, METRICS], ids=lambda signal: signal.name)
@pytest.mark.parametrize(
    ("rules", "attributes", "text"),
    [
        ("drop: '*secret'", {"secret": MARKER, "map": {"list": [{"secret": MARKER}]}}, "text"),
        ("scrub: '*'", {MARKER: [MARKER.encode(), {MARKER: MARKER}]}, MARKER),
        ("mask: '*:*'", {}, MARKER),
        (f"drop: {TEXT_NAMES}", {}, MARKER),
    ],
    ids=["attributes", "scrub", "mask texts", "drop texts"],
)
def test_rules_reach_every_place(signal, rules, attributes, text):
    request = fill(signal.request_type(), attributes, text)
    assert request.SerializeToString().count(b"marker") > 5
    assert b"marker" not in rewrite(rules, signal, request).SerializeToString()


def test_star_alone_does_not_match_names():
    assert rewrite_span("mask: '*'", {}, "GET /").name == "GET /"
    assert rewrite_span("[{keep: 'span:name'}, {scrub: '*'}]", {}, MARKER).name == MARKER


@pytest.mark.parametrize(
    "span",
    [
        b"\x9a\x06\x06marker",  # the unknown field 99
        encode_field(0x32, b"marker"),  # `kind` with another wire type
        encode_field(0x2A, MARKER.encode()) + encode_field(0x2A, b"name"),  # the second name counts
        encode_field(0x4A, encode_field(0x0A, b"a") + encode_field(0x22, b"marker")),
        encode_field(0x4A, encode_field(0x0A, b"a") + encode_field(0x12, encode_field(0x52, b"marker"))),
        encode_field(0x4A, encode_field(0x12, b"\x0a\x06marker") + b"\x0a\x01a\x0a\x06secret"),
        encode_field(0x4A, b"\x0a\x01a" + encode_field(0x12, b"\x0a\x06marker\x18\x01")),
        encode_field(0x4A, b"\x0a\x01a" + encode_field(0x12, encode_field(0x2A, encode_field(0x12, b"marker")))),
    ],
)
def test_unknown_and_overwritten_fields_are_removed(span):
    body = encode_field(0x0A, encode_field(0x12, encode_field(0x12, span)))
    assert b"marker" not in create_rewriter("[{drop: secret}, {scrub: '*'}]").rewrite(TRACES, body).body


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ('{"msg": "hi", "user.id": 7, "n": 1}', '{"msg":"hi","n":1}'),
        ('{"user": {"id": 7, "plan": "gold"}, "ip": "10.1.2.3"}\n', '{"user":{"plan":"gold"},"ip":"10.1.2.0/24"}\n'),
        ('{"user": {"id": 7}, "user": 1}', '{"user":{},"user":1}'),
        (r'{"user\u002eid": 7}', "{}"),
        ('{"user.plan": 1.50}', '{"user.plan": 1.50}'),
        (r'{"log": "{\"user.id\": 7}\n", "stream": "stdout"}', r'{"log":"{}\n","stream":"stdout"}'),
        ('2026-01-01T10:00:00Z stdout F {"user": {"id": 7}}', '2026-01-01T10:00:00Z stdout F {"user":{}}'),
        ('{"msg": "login user.id=7 ok"}', '{"msg":"login ok"}'),
        ('INFO {"user.id": "al", "ip": "10.1.2.3", "cut', 'INFO {"ip": "10.1.2.0/24", "cut'),
        ('level=info user.id="al b" ip=10.1.2.3, n=1', "level=info ip=10.1.2.0/24, n=1"),
        ("done (user.id=7) superuser.id=8\nuser.id='a b'", "done () superuser.id=8\n"),
        (r'msg="for user.id=\"a b\" ok"', 'msg="for ok"'),
        ("\x1b[34muser.id\x1b[0m=7 ok", "ok"),
        ("GET /a?user.id=7&ip=10.1.2.3&page=2 200", "GET /a?ip=10.1.2.0/24&page=2 200"),
        ("GET /a?page=2&user.id=a&b 200", "GET /a?page=2& 200"),
        (b"user.id=7 ok", b"ok"),
        ({"user": {"id": 7}, "message": "user.id=7 ok"}, {"user": {}, "message": "ok"}),
        ('{"user": {"id": 7}, "deep": ' + "[" * 200_000 + "]" * 200_000 + "}", "***"),
    ],
    ids=count(),
)
def test_rules_apply_to_members_of_log_lines(line, expected):
    assert rewrite_body("[{drop: user.id}, {ip_prefix: ip}]", line) == expected


def test_member_of_a_line_has_the_hash_of_the_attribute():
    rules = "[{hash: user}, {scrub: '*'}]"
    digest = rewrite_attributes(rules, {"user": MARKER})["user"]
    assert rewrite_body(rules, f"user={MARKER}, to {MARKER}") == f"user={digest}, to [mail]"
    assert rewrite_body(rules, f'{{"user": "{MARKER}"}}') == f'{{"user":"{digest}"}}'


def test_spans_are_dropped_if_they_meet_all_conditions():
    def resource(service):
        paths = ["/healthz", "/health/db", "/orders"]
        spans = [{"name": path, "attributes": encode_attributes({"url.path": path})} for path in paths]
        return {
            "resource": {"attributes": encode_attributes({"service.name": service})},
            "scope_spans": [{"spans": spans}],
        }

    request = TRACES.request_type(resource_spans=[resource("shop"), resource("cart"), resource("load")])
    rules = """
    - mask: [service.name, url.path]
    - drop_spans: {url.path: /health*, service.name: shop}
    - drop_spans: /orders
    - drop_spans: {service.name: [load]}
    """
    result = create_rewriter(rules).rewrite(TRACES, request.SerializeToString())
    resources = TRACES.request_type.FromString(result.body).resource_spans
    assert [[span.name for span in part.scope_spans[0].spans] for part in resources] == [["/healthz", "/health/db"]]
    assert [result.hits[f"rules:{line}", "drop_spans"] for line in (3, 4, 5)] == [2, 3, 2]


def test_records_are_dropped_by_severity_or_body():
    records = [
        {"severity_number": 6, "body": encode("a")},
        {"severity_text": "Warning", "body": encode("b")},
        {"severity_number": 9, "severity_text": "debug", "body": encode("c")},
        {"body": encode("GET /healthz 200")},
    ]
    request = LOGS.request_type(resource_logs=[{"scope_logs": [{"log_records": records}]}])
    result = rewrite("[{drop_logs: {severity: [DEBUG, warn]}}, {drop_logs: '*/healthz *'}]", LOGS, request)
    assert [decode(record.body) for record in result.resource_logs[0].scope_logs[0].log_records] == ["c"]


@pytest.mark.parametrize(
    ("attributes", "severity_text", "is_dropped"),
    [
        ({"level": "DEBUG"}, "", True),
        ({"level": "", "severity": "debug"}, "", True),
        ({"severity": "debug", "level": "error"}, "", False),
        ({"level": "debug"}, "error", False),
        ({"code": 200.0}, "", True),
        ({"code": [1.5, 200.0]}, "", True),
        ({"code": [200.5, 2e300, float("inf"), float("nan")]}, "", False),
    ],
)
def test_conditions_see_the_label_level_and_whole_doubles(attributes, severity_text, is_dropped):
    record = {"attributes": encode_attributes(attributes), "severity_text": severity_text}
    request = LOGS.request_type(resource_logs=[{"scope_logs": [{"log_records": [record]}]}])
    result = rewrite("[{drop_logs: {severity: debug}}, {drop_logs: {code: 2*}}]", LOGS, request)
    assert len(result.resource_logs) == (0 if is_dropped else 1)


def rewrite_metrics(rules, *metrics):
    request = METRICS.request_type(resource_metrics=[{"scope_metrics": [{"metrics": metrics}]}])
    return rewrite(rules, METRICS, request).resource_metrics[0].scope_metrics[0].metrics


def point(user, time=1, **fields):
    return {"attributes": encode_attributes({"user": user, "route": "/"}), "time_unix_nano": time, **fields}


def test_metrics_are_dropped_by_name_and_points_by_attribute():
    data = {"data_points": [point("bot", as_int=1), point("al", as_int=2)]}
    rules = "[{drop_metrics: go_gc_*}, {drop_metrics: {user: bot}}]"
    (metric,) = rewrite_metrics(rules, {"name": "go_gc_seconds", "gauge": data}, {"name": "orders", "sum": data})
    assert (metric.name, [point.as_int for point in metric.sum.data_points]) == ("orders", [2])


def test_points_are_merged_if_their_attributes_become_equal():
    numbers = [point("a", as_int=1), point("b", as_int=2), point("c", flags=1), point("a", 2, as_int=5)]
    histograms = [
        point("a", count=3, sum=9, min=1, max=5, bucket_counts=[1, 2], explicit_bounds=[2]),
        point("b", count=1, sum=7, min=7, max=7, bucket_counts=[0, 1], explicit_bounds=[2]),
    ]
    exponential = [
        point("a", count=4, scale=1, zero_count=1, positive={"offset": 2, "bucket_counts": [1, 2]}),
        point("b", count=5, scale=0, positive={"offset": 0, "bucket_counts": [4, 1]}),
    ]
    summaries = [point(user, count=2, sum=3, quantile_values=[{"quantile": 0.5, "value": 1}]) for user in "ab"]
    kinds = {"sum": numbers, "gauge": numbers, "histogram": histograms, "exponential_histogram": exponential}
    kinds["summary"] = summaries
    metrics = rewrite_metrics("drop: user", *({"name": "m", kind: {"data_points": kinds[kind]}} for kind in kinds))
    points = {kind: getattr(metric, kind).data_points for kind, metric in zip(kinds, metrics, strict=True)}
    assert [(point.time_unix_nano, point.as_int) for point in points["sum"]] == [(1, 3), (2, 5)]
    assert [point.as_int for point in points["gauge"]] == [1, 5]
    (histogram,), (merged,), (summary,) = (points[kind] for kind in ("histogram", "exponential_histogram", "summary"))
    assert (histogram.count, histogram.sum, histogram.min, histogram.max) == (4, 16, 1, 7)
    assert (histogram.bucket_counts, decode_attributes(histogram.attributes)) == ([1, 3], {"route": "/"})
    assert (merged.count, merged.scale, merged.zero_count, merged.positive.bucket_counts) == (9, 0, 1, [4, 4])
    assert (summary.count, summary.sum, len(summary.quantile_values)) == (4, 6, 0)


def strict(tmp_path, rules="[]"):
    (tmp_path / "privacy.yaml").write_text(rules)
    return PrivacyPolicy(tmp_path / "privacy.yaml", is_strict=True, key=KEY).rewriters("default")[0]


def test_strict_preset_removes_personal_data_and_keeps_the_rest(tmp_path):
    personal = ["user.id", "enduser.id", "app.user_id", "user.email", "client.address", "http.request.header.cookie"]
    personal += ["http.response.header.set-cookie", "http.request.header.authorization", "url.query"]
    personal += ["http.request.header.x-forwarded-for", "http.request.header.x-api-key", "access_token"]
    harmless = ["service.name", "host.name", "server.address", "http.route", "gen_ai.usage.input_tokens", "peer.id"]
    harmless += ["check.name", "check.target", "check.location", "spanhouse.agent.address", "user_agent.original"]
    texts = {"url.full": "https://shop.example/reset/0af7651916cd43dd?key=1", "error.message": f"no {MARKER}"}
    assert rewrite_attributes(strict(tmp_path), dict.fromkeys(personal + harmless, "x") | texts) == {
        **dict.fromkeys(harmless, "x"),
        "url.full": "https://shop.example/reset/{id}",
        "error.message": "no [mail]",
    }


def test_only_the_preset_matches_wildcards_in_any_case(tmp_path):
    personal = ["HTTP_COOKIE", "DB_PASSWORD", "headers.X-API-Key", "headers.X-Auth-Token", "accessToken", "apiKey"]
    personal += ["AUTHORIZATION", "UserId", "userID", "ClientIP", "RemoteAddr", "X-Real-IP", "X-Forwarded-Email"]
    personal += ["req.user.id", "client_secret", "oauth.clientSecret"]
    harmless = dict.fromkeys(["voicemail", "inputTokens", "NOTE"], "x")
    rewriter = strict(tmp_path, "drop: note*")
    assert rewrite_attributes(rewriter, dict.fromkeys(personal, "x") | harmless) == harmless
    assert rewrite_body(rewriter, '{"headers": {"X-API-Key": "x"}, "accessToken": "x"}') == '{"headers":{}}'


def test_only_a_rule_with_the_full_name_overrides_the_preset(tmp_path):
    rules = "[{keep: [user.id, 'client.*']}, {truncate: url.full, to: 30}, {drop: 'http.*'}, {mask: user}]"
    attributes = {"user.id": "al", "client.address": "::1", "url.full": "/a?key=1", "http.url": "/b"}
    result = rewrite_attributes(strict(tmp_path, rules), attributes | {"user": {"name": "al", "plan": "gold"}})
    assert result == {"user.id": "al", "url.full": "/a", "user": {"plan": "***"}}


def test_pair_is_removed_with_the_token_after_its_scheme():
    line = "denied authorization=Bearer c2VjcmV0== plan=basic id=7"

    assert rewrite_body("drop: [authorization, plan]", line) == "denied id=7"


def test_rules_apply_to_a_request_that_the_module_refuses_at_first():
    first, second = (Span(name=name).SerializeToString() for name in ("first", "call al@shop.example"))
    body = first + second  # protobuf takes the last name
    for tag in b"\x12\x12\x0a":
        body = bytes([tag, len(body)]) + body

    result = create_rewriter("[{mask: 'span:name'}]").rewrite(TRACES, body).body

    assert TRACES.request_type.FromString(result).resource_spans[0].scope_spans[0].spans[0].name == "***"


def test_request_to_which_rules_cannot_be_applied_is_refused():
    with pytest.raises(ValueError, match="Malformed"):
        create_rewriter("[{drop: a}]").rewrite(TRACES, b"\x0a\x05al@")


@pytest.mark.slow
def test_condition_may_list_very_many_values():
    names = [f"{secrets.token_hex(40)}*{number}*" for number in range(5000)]
    rewriter = create_rewriter(json.dumps([{"drop_spans": names}]))

    assert not rewrite(rewriter, TRACES, request({"web": [span(names[-1])]})).resource_spans
