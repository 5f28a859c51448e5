"""The result of each stage of LogQL. Records are named by their second."""

import json

import pytest
from spanhouse_query.compat.loki import empty_results, statement
from spanhouse_query.filters.log_keys import ID_KEYS, LEVEL_KEYS, MESSAGE_KEYS, STACK_KEYS

from tests.query.compat.loki.client import START, Loki
from tests.support.logs import ERROR, record
from tests.support.spans import SECOND

TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
EVENT = {"http": {"method": "GET", "response": {"status": 503, "size": "2KB"}}, "tags": ["eu", {"a": 1}], "ok": False}
STREAMS = {
    "json": [
        '{"level":"ERROR","msg":"db timeout","path":"/pay","traceId":"' + TRACE_ID + '"}',
        json.dumps({"level": "warning", "message": 'say "hi"', "path": "/health", "job": "inner"}),
        json.dumps({"message": "done"} | EVENT),
        '{"path": "/cart", "took": 1.5}',
        "not JSON at /pay",
        '{"level":50,"msg":"GET /a 200"}',
        {"message": "from a map", "user": {"id": 7}},
    ],
    "logfmt": [
        'level=info msg="said status=500 \\"x\\"" path=/health status=200 took=250ms size=1KiB peer=10.1.2.3',
        "level=ERROR path=/pay?a=b status=502 took=1m30s size=2MB peer=2001:db8::1 http.route=/pay",
        "status=none took=-1.5s empty= alone",
    ],
    "text": ['10.0.0.7 - - "GET /a HTTP/1.1" 200 12', '10.0.1.9:80 - - "POST /b HTTP/2" 500 7', "\x1b[31mred\x1b[0m x"],
    "packed": [json.dumps({"pod": "p1", "_entry": '{"a":{"b c":{"d":[4,5],"e":"deep"}},"n":1}'}), "plain"],
    "sdk": [
        record(
            "declined",
            at=START,
            severity=ERROR,
            severity_text="Err",
            event_name="pay.failed",
            attributes={"tags": ["a", "b"], "share": 2.0},
        ),
    ],
}
RESOURCE = {"job": "shop", "process.command_args": ["node", "app.js"], "sample.rate": 1.0}


@pytest.fixture(scope="module")
def loki(service, shared_tenant):
    loki = Loki(service, shared_tenant)
    loki.store(STREAMS, RESOURCE)
    return loki


def select(name):
    return f'{{service_name="{name}"}} '


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("name", "stages", "seconds"),
    [
        ("json", '| json | level="ERROR"', [0]),
        ("json", '| json | msg="db timeout"', [0]),
        ("json", '|= "/pay" != "/health"', [0, 4]),
        ("logfmt", '| logfmt | status >= 500 | __error__=""', [1]),
        ("text", '| pattern `<ip> - - "<method> <_>" <status> <_>` | status > 200', [1]),
    ],
)
def test_common_filters(loki, name, stages, seconds):
    assert loki.seconds(select(name) + stages) == seconds


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "stages", "seconds"),
    [
        ("json", '| json | level!="ERROR" | level=~"warning|50"', [1, 5]),
        ("json", '| level="error"', [0, 5]),
        ("json", '| json | level="error"', []),
        ("json", '| json | level=""', [2, 3, 4, 6]),
        ("json", '| json | message=~"say.*|from.*"', [1, 6]),
        ("json", f'| json | traceId="{TRACE_ID}"', [0]),
        ("json", '| json | http_response_status >= 500 and ok="false" or user_id = 7', [2, 6]),
        ("json", '| json | __error__!=""', [4]),
        ("json", '| json | drop __error__ | __error__!=""', []),
        ("json", '| json | drop __error__="LogfmtParserErr" | __error__="JSONParserErr"', [4]),
        ("json", '| json | job="shop" | job_extracted="inner"', [1]),
        ("json", '|= "ERROR" or "warning"', [0, 1]),
        ("json", '|~ "(?i)error"', [0]),
        ("json", '|= `"level":"ERROR"`', [0]),
        ("json", '|= `"level": "warning"`', [1]),
        ("json", '|= `"msg":"db timeout","path"`', [0]),
        ("json", '!= `say "hi"` |= `say \\"hi\\"`', [1]),
        ("json", '|= `"response": {"status": 503, "size": "2KB"}}, "tags": ["eu", {"a": 1}], "ok": false}`', [2]),
        ("json", '|= `"from a map","user":{"id":7}}` |= `"id": 7`', [6]),
        ("json", '|~ `"status": ?5\\d\\d|"level":\\d`', [2, 5]),
        ("json", '|= `"path": "/cart"`', [3]),
        ("json", '!~ "^{"', [4]),
        ("json", f'|= "{TRACE_ID[:8]}"', [0]),
        ("json", '|= "shop"', []),
        ("json", '| regexp `"path":"(?P<page>[^"]+)"` | page="/pay"', [0]),
        ("json", '| pattern `<_>"msg":"<verb> /<_> <code>` | verb="GET"', [5]),
        ("logfmt", '| logfmt | status="500"', []),
        ("logfmt", '| logfmt | path != "/health"', [1, 2]),
        ("logfmt", "| logfmt | status >= 500", [1, 2]),
        ("logfmt", '| logfmt | status != 200 | __error__="LabelFilterErr"', [2]),
        ("logfmt", "| logfmt | took > 1m or took == 0.25s", [0, 1]),
        ("logfmt", "| logfmt | took < -1s", [2]),
        ("logfmt", '| logfmt | size > 1kB, size <= 1024B level="info"', [0]),
        ("logfmt", '| logfmt | (size > 1MB or size < 1b) and http_route="/pay"', [1]),
        ("logfmt", '| logfmt | peer = ip("10.0.0.0/8") or peer = ip("2001:db8::-2001:db8::5")', [0, 1]),
        ("logfmt", '| logfmt | peer != ip("10.1.2.3")', [1]),
        ("logfmt", '| logfmt --strict --keep-empty | __error__=""', [0, 2]),
        ("logfmt", '| logfmt != "status=502" | line_format "{{.took}}" |= "ms"', [0]),
        ("logfmt", '| logfmt | label_format kind=`{{ .status | trunc 1 }}xx` | kind="5xx"', [1]),
        ("logfmt", r'| regexp `status=(?P<status>5\d\d) t` | status!=""', [1]),
        ("text", '|= ip("10.0.1.0/24")', [1]),
        ("text", '!= ip("10.0.0.1-10.0.0.9")', [1, 2]),
        ("text", '|> `<_>"GET <_>`', [0]),
        ("text", '!> `<_> 500 <_>` !> "red"', [0, 2]),
        ("text", '| decolorize |= "red x"', [2]),
        ("packed", '| unpack | json | a_b_c_e="deep" | n=1 | pod="p1"', [0]),
        ("sdk", '| severity_text="Err" | severity_number >= 17 | event_name="pay.failed" | level="Err"', [0]),
        ("sdk", '| tags="a" | tags=~"b|c" | process_command_args=~".*app.js.*"', [0]),
    ],
)
def test_filters(loki, name, stages, seconds):
    assert loki.seconds(select(name) + stages) == seconds


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "stages", "second", "expected"),
    [
        ("json", "| json", 0, {"level": "ERROR", "detected_level": "error", "path": "/pay", "__error__": None}),
        ("json", "| json", 1, {"job": "shop", "job_extracted": "inner", "message": 'say "hi"'}),
        ("json", "| json", 4, {"__error__": "JSONParserErr", "__error_details__": "the line is not a JSON object"}),
        ("json", '| json a="tags[0]", b=`http["response"].status`, ok', 2, {"a": "eu", "b": "503", "ok": "false"}),
        ("json", '| json a="tags[1]", b="http.response"', 2, {"a": '{"a":1}', "b": '{"status":503,"size":"2KB"}'}),
        ("json", '| json text="msg", kind="level"', 0, {"text": "db timeout", "kind": "ERROR"}),
        ("logfmt", "| logfmt", 0, {"msg": 'said status=500 "x"', "status": "200"}),
        ("logfmt", "| logfmt", 1, {"path": "/pay?a=b", "level": "ERROR", "http_route": "/pay"}),
        ("logfmt", '| logfmt code="status", route="http.route"', 1, {"code": "502", "route": "/pay"}),
        ("logfmt", "| logfmt | label_format code=status, to=`{{.code}}!`", 1, {"status": None, "to": "502!"}),
        ("logfmt", '| logfmt | drop job, path=~"/p.*", status="1"', 1, {"job": None, "path": None, "status": "502"}),
        (
            "text",
            '| pattern `<ip> - - "<method> <_>" <rest>`',
            0,
            {"ip": "10.0.0.7", "method": "GET", "rest": "200 12"},
        ),
        ("text", "| pattern `10.<net> - - <rest>|<none>`", 0, {"net": "0.0.7", "rest": '"GET /a HTTP/1.1" 200 12'}),
        ("text", "| pattern `x<all>`", 0, {"all": None}),
        ("text", r"| regexp `(\w+) (?P<job>/\w) .* (?P<size>\d+)$`", 1, {"job_extracted": "/b", "size": "7"}),
        ("packed", "| unpack", 0, {"pod": "p1", "_entry": None}),
        ("packed", '| unpack | json x=`a["b c"].d[1]`', 0, {"x": "5"}),
        ("packed", "| unpack | json", 0, {"a_b_c_e": "deep", "a_b_c_d": None, "n": "1"}),
        ("text", "| label_format x=`{{ div 1 0 }}`", 0, {"x": None, "__error__": "TemplateFormatErr"}),
    ],
)
def test_labels(loki, name, stages, second, expected):
    (labels,) = (labels for at, _, labels in loki.entries(select(name) + stages) if at == second)
    assert {name: labels.get(name) for name in expected} == expected


@pytest.mark.slow
def test_keep_removes_other_labels_but_not_errors(loki):
    entries = loki.entries(select("json") + '| json | keep job, path="/pay" | drop __error_details__')
    assert [labels for second, _, labels in entries if second in (0, 1, 4)] == [
        {"job": "shop", "path": "/pay"},
        {"job": "shop"},
        {"job": "shop", "__error__": "JSONParserErr"},
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "stages", "expected"),
    [
        ("json", '| json | line_format "{{.level}}: {{.msg}}{{.none}} in {{.job}}"', "ERROR: db timeout in shop"),
        ("logfmt", "| logfmt | line_format `{{ .path | upper }} {{ add .status 1 }}`", "/HEALTH 201"),
        ("text", "| line_format `{{ __timestamp__ | unixEpoch }} {{ __line__ | trunc 4 }}`", f"{START // SECOND} 10.0"),
        ("text", "| line_format `{{ div 1 0 }}`", STREAMS["text"][0]),
        ("packed", "| unpack", json.loads(STREAMS["packed"][0])["_entry"]),
        ("sdk", '| line_format "{{.tags}} {{.share}} {{.process_command_args}}"', '["a","b"] 2.0 ["node","app.js"]'),
    ],
)
def test_lines(loki, name, stages, expected):
    assert loki.entries(select(name) + stages)[0][1] == expected


@pytest.mark.slow
def test_line_of_json_has_its_members_again(loki):
    lines = [line for _, line, _ in loki.entries(select("json") + '| line_format "{{ __line__ }}"')]
    assert json.loads(lines[2]) == {"message": "done"} | EVENT
    assert (lines[3:5], json.loads(lines[6])) == (STREAMS["json"][3:5], STREAMS["json"][6])


@pytest.mark.slow
def test_members_that_become_fields_keep_their_names(service, tenant):
    loki = Loki(service, tenant)
    values = dict.fromkeys(MESSAGE_KEYS, "text") | dict.fromkeys(LEVEL_KEYS, "Warning")
    values |= dict.fromkeys(ID_KEYS["trace_id"], TRACE_ID) | dict.fromkeys(ID_KEYS["span_id"], "ab" * 8)
    values |= dict.fromkeys(STACK_KEYS, "Error: x\n    at f (a.js:1:2)")
    loki.store({"a": [json.dumps({key: value, "c": key}) for key, value in values.items()]})
    paths = ", ".join(f'v{number}=`["{key}"]`' for number, key in enumerate(values))

    entries = loki.entries(f"{{}} | json {paths}")

    assert [labels.get(f"v{number}") for number, _, labels in entries] == list(values.values())


@pytest.mark.slow
def test_queries_for_the_wrappers_of_containers_still_work(service, tenant):
    loki, inner = Loki(service, tenant), ['{"level":"error","msg":"a","n":1}', '{"n":2}', "text n=3"]
    docker = [json.dumps({"log": f"{line}\n", "stream": "stderr"}) for line in inner]
    loki.store({"a": [*docker, "2024-01-01T00:00:00Z stderr F text n=4"]})

    entries = loki.entries('{} | json | __error__="" | stream="stderr" | line_format "{{.log}}"')

    assert [line for _, line, _ in entries] == inner
    assert loki.seconds('{} | json | line_format "{{.log}}" | json | __error__="" | n > 0') == [0, 1]


@pytest.mark.slow
def test_wrapper_without_other_members_has_the_label_log(service, tenant):
    loki, inner = Loki(service, tenant), '{"level":"warn","msg":"slow","status":503}'
    loki.store({"a": [json.dumps({"log": inner})]})

    entries = loki.entries('{} | json | log=~".*slow.*" | line_format "{{.log}}" | json | __error__=""')

    assert [line for _, line, _ in entries] == [inner]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("parser", "messages"),
    [
        ("pattern `<time> <stream> <flag> <text>`", ["GET /a 200 in 5 ms", '{"msg":"b","n":1}']),
        ("pattern `<_> <_> <_> <text>`", ["GET /a 200 in 5 ms", '{"msg":"b","n":1}']),
        (r"regexp `^\S+ (stdout|stderr) [FP] (?P<text>.*)`", ["GET /a 200 in 5 ms", '{"msg":"b","n":1}']),
        ("pattern `<method> <path> <status> <text>`", ["in 5 ms", None]),
    ],
)
def test_parser_for_the_prefix_of_containerd_reads_it(service, tenant, parser, messages):
    loki = Loki(service, tenant)
    loki.store({"a": [f"2024-01-01T00:00:00Z stdout F {line}" for line in ("GET /a 200 in 5 ms", '{"msg":"b","n":1}')]})
    assert [labels.get("text") for _, _, labels in loki.entries(f"{{}} | {parser}")] == messages


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "warning"),
    [
        (select("logfmt") + "| logfmt | staus >= 500", "no selected record has the label staus; similar names: status"),
        (select("text") + "| json | status >= 500", "the label status; the latest lines are not JSON"),
        ('{job="text"}', 'has job="text"; for the service, write service_name="text"'),
        ('rate({service=~"te.*"}[5m])', "has the label service; similar names: service_name"),
        (select("logfmt") + '|= "health" | logfmt | http_route="/pay"', None),
        (select("other") + "| logfmt | staus >= 500", None),
    ],
)
def test_empty_result_names_a_missing_label(loki, monkeypatch, query, warning):
    monkeypatch.setattr(empty_results, "_MAX_SECONDS", 60)
    answer = loki.get(query=query).json()
    assert answer["data"]["result"] == []
    assert [text[-len(warning or "") :] for text in answer.get("warnings", [])] == [warning] * bool(warning)


@pytest.mark.slow
def test_records_of_earlier_versions_are_parsed(service, tenant):
    service.store.command(
        """INSERT INTO logs (tenant, ts, service, severity, severity_text, marks, body, attributes, attribute_types)
        SELECT {tenant:String}, fromUnixTimestamp64Nano({start:Int64} + number * 1000000000), 'a', [17, 0][number + 1],
            ['ERROR', ''][number + 1], [20, 0][number + 1], ['failed', 'status=502'][number + 1],
            [map('http.response', '{"status":503}'), map()][number + 1], ['s', ''][number + 1]
        FROM numbers(2)""",
        {"tenant": tenant, "start": START},
    )
    loki = Loki(service, tenant)

    assert loki.seconds('{} | json | level="ERROR" | msg="failed" | message="failed" | http_response_status=503') == [0]
    assert loki.seconds('{} |= `"level":"ERROR"` |= `"msg":"failed"` |= `"status":503`') == [0]
    assert loki.seconds("{} | logfmt | status >= 500") == [1]


@pytest.mark.slow
def test_wide_pattern_is_not_too_complex(service, tenant):
    loki, names = Loki(service, tenant), [f"c{number}" for number in range(40)]
    loki.store({"a": ['"' + " ".join(names)]})
    pattern, template = (
        '"' + " ".join(f"<{name}>" for name in names),
        "".join(f"{{{{.{name}}}}}" for name in names[:15]),
    )
    ((_, line, labels),) = loki.entries(f'{{}} | pattern `{pattern}` | c39="c39" | line_format "{template}"')
    assert (line, labels["c20"]) == ("".join(names[:15]), "c20")


@pytest.mark.slow
def test_level_of_a_stream_has_priority_and_one_of_an_attribute_matches(service, tenant):
    loki = Loki(service, tenant)
    loki.store({"a": ['{"level":"error","msg":"a"}']}, {"level": "INFO"})
    loki.store({"b": [record("b", at=START + SECOND, attributes={"level": "audit"})]})
    assert [loki.seconds(f'{{level="{level}"}}') for level in ("INFO", "error", "audit")] == [[0], [], [1]]
    assert loki.seconds('{} | json | level_extracted="error"') == [0]
    assert loki.entries(select("a"))[0][2].keys() == {"service_name", "level", "detected_level", "severity_text"}


@pytest.mark.slow
def test_show_context_finds_a_record_by_each_of_its_labels(loki):
    ((_, _, labels),) = loki.entries(select("sdk"))
    assert (labels["process_command_args"], labels["sample_rate"]) == ('["node","app.js"]', "1.0")
    assert loki.seconds("{" + ",".join(f"{name}={json.dumps(text)}" for name, text in labels.items()) + "}") == [0]
    names = loki.get("labels", start=START, end=START).json()["data"]
    assert names == ["job", "process_command_args", "sample_rate", "service_name"]


@pytest.mark.slow
def test_template_with_functions_is_limited_only_where_it_decides_the_result(loki, monkeypatch):
    monkeypatch.setattr(statement, "_MAX_LOOKUP_ROWS", 2)
    query = select("text") + "| line_format `{{ __line__ | lower }}`"

    assert len(loki.result(query, limit=2)[0]["values"]) == 2
    assert loki.vector(f"sum(count_over_time({query} [1m]))") == {"": 3}
    response = loki.get(query=query + ' |= "get"')
    assert (response.status_code, "exceed 2 values" in response.text) == (422, True)


@pytest.mark.slow
def test_body_that_is_a_list_is_the_line(service, tenant):
    loki = Loki(service, tenant)
    loki.store({"shop": [["declined", 402], "paid", ""]})

    for stages, lines in {
        "": ['["declined",402]', "paid", ""],
        '|= "declined" | drop body': ['["declined",402]'],
        '!~ "decl.ned"': ["paid", ""],
        '| body=~".*402.*" | line_format ""': [""],
    }.items():
        assert [line for _, line, _ in loki.entries(select("shop") + stages)] == lines, stages
