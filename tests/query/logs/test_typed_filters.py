"""Filters on log records as people type and paste them, and the hints about them."""

from __future__ import annotations

import pytest
from spanhouse_query.traces.hints import advisor
from spanhouse_storage import QueryTimeout

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

START = NOW - 600 * SECOND
WEB = {
    "health": "GET /healthz 200",
    "orders": "GET /orders 500",
    "post": "POST /orders 201",
    "timeout": "connection timeout to 10.1.2.3",
    "reconnect": "reconnecting to 110.1.2.3",
    "missing": "file not found",
    "java": "starting java -jar app.jar",
}
BILLING = {
    "invoice": '{"msg":"invoice sent","service":"ledger","event":"invoice.sent","http.status_code":202}',
    "login": '{"event":"user_login","user":"u1","levelname":"NOTICE"}',
    "charge": '{"level":"ERROR","message":"charge failed","reason":"card has expired","paid":false}',
}
# As an earlier version stored them: the body, its marks, and the level.
FORMER = {
    "pairs": ('msg="request failed" path=/pay status=502 user="u 2" took=5ms', 0, ""),
    "longer": ("path=/pay/later http_status=502 status=5021", 0, ""),
    "member": ("cache warmed", 16 + 4, "Verbose"),
}
ALL = [*WEB, *BILLING, *FORMER]


@pytest.fixture(scope="module")
def shop(service):
    tenant = fresh_tenant()
    pod = {"k8s.pod.name": "web-7d9f-abcde", "host.ip": "10.0.200.7", "process.command_line": "serve --timeout 30"}
    requests = [
        logs_request(
            {
                name: [
                    record(body, at=START + ALL.index(key), attributes={"n": ALL.index(key)})
                    for key, body in lines.items()
                ]
            },
            resource=resource,
        )
        for name, lines, resource in (("web", WEB, pod), ("billing", BILLING, {}))
    ]
    store_logs(service.store, *requests, tenant=tenant)
    insert = """
INSERT INTO logs (tenant, ts, service, attributes, attribute_types, body, marks, severity_text)
SELECT {tenant:String}, fromUnixTimestamp64Nano({at:Int64}), 'old', map('n', {n:String}), 'i', {body:String},
    {marks:UInt8}, {level:String}"""
    for key, (body, marks, level) in FORMER.items():
        values = {"at": START + ALL.index(key), "n": str(ALL.index(key)), "body": body, "marks": marks, "level": level}
        service.store.command(insert, {"tenant": tenant, **values})
    service.store.command(f"OPTIMIZE TABLE {service.store.layout.local_table('logs')} FINAL")
    return tenant


@pytest.fixture
def search(service, shop):
    def search(q, **parameters):
        answer = service.get("/api/v1/logs", {"sort": "oldest", "q": q, **parameters}, tenant=shop)
        return [ALL[log["attributes"]["n"]] for log in answer["logs"]], answer["meta"]["hints"] or []

    return search


def without(*names):
    return [name for name in ALL if name not in names]


@pytest.mark.parametrize(
    ("q", "expected"),
    [
        ("not healthz", without("health")),
        ("Not /healthz", without("health")),
        ("not 200", without("health")),
        ("not healthz and GET", ["orders"]),
        ("NOT healthz GET", ["orders"]),
        ("GET not healthz", ["orders"]),
        ("GET -healthz", ["orders"]),
        ("+orders !POST", ["orders"]),
        ("orders -(GET OR PUT)", ["post"]),
        ("-service:web -service:old", list(BILLING)),
        ("service:(billing OR old) -'cache warmed' -path", list(BILLING)),
        ("not found", ["missing"]),
        ("java -jar app.jar", ["java"]),
        ("*", ALL),
        ("conn*", ["timeout"]),
        ("*connect*", ["timeout", "reconnect"]),
        ("10.1.2.*", ["timeout"]),
        ("conn.*timeout", ["timeout"]),
        ("k8s.pod.name:web-*", list(WEB)),
        ("k8s.pod.name != web-*", []),
        ("message:timeout", ["timeout"]),
        ("body:TIMEOUT", ["timeout"]),
        ('_msg:"not found"', ["missing"]),
        ("message: charge", ["charge"]),
        ("reason:expired", ["charge"]),
        ("reason:exp", []),
        ("@http.status_code:[200 TO 299]", ["invoice"]),
        ("http.status_code:>202", []),
        ("http.status_code=2xx -http.status_code:5xx", ["invoice"]),
        ("user:*", ["login"]),
        ("paid=False", ["charge"]),
        ("status:error", ["charge"]),
        ("web-7d9f-abcde", list(WEB)),
        ("web-7d* POST", ["post"]),
        ("10.0.200.7 timeout", ["timeout"]),
        ("ERROR", ["charge"]),
        ('level = "error"', ["charge"]),
        ("log.level:error", ["charge"]),
        ("level = NOTICE", ["login"]),
        ('levelname = "NOTICE"', ["login"]),
        ('log."message" =~ "^charge"', ["charge"]),
        ("event:invoice.sent", ["invoice"]),
        ('log.event = "invoice.sent"', ["invoice"]),
        ('log."event" = "user_login"', ["login"]),
        ("log.service = ledger", ["invoice"]),
        ('log."@m" = "cache warmed" and LogLevel = Verbose', ["member"]),
        ('(log."@m" exists or LogLevel != Debug) and service = old', []),
        ("status=502", ["pairs"]),
        ("path=/pay", ["pairs"]),
        ("path=/pay*", ["pairs", "longer"]),
        (FORMER["pairs"][0], ["pairs"]),
    ],
)
def test_filter_selects_records(search, q, expected):
    assert search(q)[0] == expected


@pytest.mark.parametrize(
    ("q", "advice"),
    [
        ("error _time:5m", "from and to"),
        ("error | stats count()", "no pipes"),
        ("message:/time.*out/", "=~"),
        ("timeout~2", "=~"),
        ("message = charge failed", "a value with spaces in quotes"),
        ("service=web,old", "service in (a, b)"),
        ("level:error,warn", "severity in (a, b)"),
        ("service in web, old", "expected '('"),
        ("service is not web", "expected '='"),
        ("status between 500 and 599", "'>='"),
        ("status:500..599", "[1 TO 9]"),
        ("path like '/pay%'", "'=~'"),
        ("user != null", "not name exists"),
        ("took > 5kB", "a number"),
    ],
)
def test_unsupported_habit_gets_advice(service, q, advice):
    problem = service.response("/api/v1/logs", {"q": q}).json()

    assert (problem["status"], advice in problem["detail"]) == (400, True)


@pytest.mark.parametrize(
    ("q", "message", "other_result"),
    [
        ("not found", "not found was searched as text", without("missing")),
        ("GET -healthz", "-healthz was read as a negation", []),
        ("orders and not GET 500", "not applies to all of GET 500", []),
        ("GET -200", "-200 was searched as text", ["orders"]),
        ('k8s.pod.name:"web-*"', 'the * in "web-*" is no wildcard, because it is in quotes', list(WEB)),
        ("service = ledger", 'service is a field of all records; for the attribute, write log."service"', ["invoice"]),
    ],
)
def test_hint_names_the_reading_and_offers_the_other(search, q, message, other_result):
    (hint,) = search(q)[1]

    assert (hint["type"], hint["message"]) == ("reading", message)
    assert search(*hint["suggestions"])[0] == other_result


def test_moved_members_match_only_under_their_keys(service, tenant):
    insert = """
INSERT INTO logs (tenant, ts, body, marks, severity_text, message_key, level_key)
SELECT {tenant:String}, fromUnixTimestamp64Nano({at:Int64}), 'user_login', 20, 'Notice', 'event', 'lvl'"""
    service.store.command(insert, {"tenant": tenant, "at": START})
    filters = {
        "event = user_login": 1,
        "log.event exists": 1,
        "lvl != Debug": 1,
        "@m = user_login": 0,
        "Level exists": 0,
    }

    assert {q: len(service.get("/api/v1/logs", {"q": q}, tenant=tenant)["logs"]) for q in filters} == filters


def test_hint_about_a_wildcard_in_text_with_spaces(search):
    assert search('message = "charge fa*"')[1][0]["message"].endswith("write a regular expression after =~")


@pytest.mark.parametrize("path", ["logs", "logs/counts", "logs/patterns"])
def test_empty_result_suggests_the_former_name(service, shop, path):
    answer = service.get(f"/api/v1/{path}", {"q": "http.response.status_code > 200 and user exists"}, tenant=shop)

    assert answer["meta"]["hints"] == [
        {
            "type": "unknown_attribute",
            "parameter": "q",
            "message": "no log record in the time range has the attribute http.response.status_code; "
            "similar names: http.status_code",
            "suggestions": ["http.status_code > 200 and user exists"],
        }
    ]


@pytest.mark.parametrize(
    ("q", "suggestions"),
    [("pod:web-*", ["k8s.pod.name:web-*"]), ("k8s_pod_name=a", ["k8s.pod.name=a"]), ("zz=1", ['"zz=1"'])],
)
def test_empty_result_suggests_similar_names_or_text(search, q, suggestions):
    assert [hint["suggestions"] for hint in search(q)[1]] == [suggestions]


@pytest.mark.parametrize("q", ["user = u9", "user = u9 or GET", "could not connect", 'log."level" = "other"'])
def test_other_results_have_no_hint(search, q):
    assert search(q)[1] == []


def test_hint_is_about_the_latest_records_if_the_range_takes_too_long(search, monkeypatch):
    async def time_out(*_):
        raise QueryTimeout

    monkeypatch.setattr(advisor, "_is_missing", time_out)

    assert search("zz = 1")[1][0]["message"] == "none of the latest log records has the attribute zz"


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("levelname", {"NOTICE": 1, None: 2}),
        ("level", {"info": 1, "error": 1, "unspecified": 1}),
        ('log."level"', {"ERROR": 1, None: 2}),
        ('log."event"', {"invoice.sent": 1, "user_login": 1, None: 1}),
    ],
)
def test_records_are_grouped_by_the_keys_of_their_level_and_message(service, shop, name, expected):
    parameters = {"service": "billing", "group_by": name}
    counts = service.get("/api/v1/logs/counts", parameters, tenant=shop)["groups"]
    assert {group["value"]: group["total"] for group in counts} == expected
    groups = service.get("/api/v1/analyze", {"signal": "logs", **parameters}, tenant=shop)["groups"]
    assert {group["keys"][0]: group["n"] for group in groups} == expected
