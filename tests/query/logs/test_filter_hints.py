"""Filters that miss what their author meant, and the hints that lead to it."""

from __future__ import annotations

import pytest
from spanhouse_query.traces.hints import advisor
from spanhouse_storage import QueryTimeout

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

SERVICES = {
    "access": {
        "ok": '10.0.0.5 - - "GET /cart HTTP/1.1" 200 17',
        "absent": '10.0.0.6 - - "GET /old HTTP/1.1" 404 17',
        "gateway": '10.0.0.6 - - "GET /pay HTTP/1.1" 502 17',
    },
    "cart": {
        "fast": 'level=INFO msg="request done" status=200 duration=15ms paid=True',
        "slow": 'level=WARN msg="request done" status=500 duration=1.5s size=9',
        "json": '{"message":"request done","duration":"2s","paid":true,"Host":"omsedi.abc.com"}',
        "stack": r'{"level":"error","msg":"refused","err":{"stack":"Error: ECONNREFUSED\n    at f (a.js:1:2)"}}',
    },
    "backup": {"failed": "ERROR order 17: payment failed", "declined": "declined by localhost:8080"},
}
NAMES = [name for lines in SERVICES.values() for name in lines]


@pytest.fixture(scope="module")
def search(service):
    def line(name, body):
        return record(body, at=NOW - 600 * SECOND + NAMES.index(name), attributes={"n": NAMES.index(name)})

    def search(q, **parameters):
        answer = service.get("/api/v1/logs", {"sort": "oldest", "q": q, **parameters}, tenant=tenant)
        return " ".join(NAMES[log["attributes"]["n"]] for log in answer["logs"]), answer["meta"]["hints"] or []

    tenant = fresh_tenant()
    records = {name: [line(*item) for item in lines.items()] for name, lines in SERVICES.items()}
    store_logs(service.store, logs_request(records), tenant=tenant)
    return search


@pytest.mark.parametrize(
    ("q", "expected"),
    [
        ("duration > 1s", "slow json"),
        ('duration <= "1.5s"', "fast slow"),
        ("duration in (1500ms, 2s)", "slow json"),
        ("duration != 2000ms", "fast slow"),
        ("duration > 1m", ""),
        ('message = "request done"', "fast slow json"),
        ('msg="request done"', "fast slow json"),
        ('service:cart message != "request done"', "stack"),
        ("paid = true", "fast json"),
        ("service:backup -localhost:8080", "failed"),
        ("service:cart -status:200 -level:error", "slow json"),
        ("nothing?", ""),
        ("[unbalanced", ""),
    ],
)
def test_filter_needs_no_hint(search, q, expected):
    assert search(q) == (expected, [])


@pytest.mark.parametrize(
    ("q", "suggestion", "expected"),
    [
        ("service:access status:404", 'service:access and "404"', "absent"),
        ("service:access status>=500", r"service:access and body =~ '\b5\d\d\b'", "gateway"),
        ("service:access -status:200", 'service:access -"200"', "absent gateway"),
        ("service:cart -levle:error", "service:cart -level:error", "fast slow json"),
        ("service:cart not staus:500", "service:cart not status:500", "fast json stack"),
        ("servce:backup OR paid:true", "service:backup OR paid:true", "fast json failed declined"),
        ("duration > 1", "duration > 1s", "slow json"),
        ("declined | refused", "declined or refused", "stack declined"),
        ("5xx", r"body =~ '\b5\d\d\b'", "gateway slow"),
        ("40?", r"body =~ '\b40\w\b'", "absent"),
        ("status:50x", r"status =~ '\b50\d\b'", "slow"),
        ("err?r", r"body =~ '(?i)\berr\wr\b'", "failed"),
        ("^ERROR", "body =~ '^ERROR'", "failed"),
        ("service:backup failed$", "service:backup and body =~ 'failed$'", "failed"),
        ("[Ee]rror", "body =~ '(?i)[Ee]rror'", "failed"),
        (r"10\.0\.0\.5", r"body =~ '10\.0\.0\.5'", "ok"),
        (r"order \d+", r"body =~ 'order \d+'", "failed"),
        ('"payment fail*"', r"body =~ '(?i)\bpayment fail.*'", "failed"),
        ("level:eror", "level:error", "stack failed"),
        ("level=errors", "level=error", "stack failed"),
        ("service:acess", "service:access", "ok absent gateway"),
        ("service in (Backup, access)", "service in (backup, access)", "ok absent gateway failed declined"),
        ("err.stack:ECONNREFUSED", "exception.stacktrace:ECONNREFUSED", "stack"),
        ("exc_info:*", "exception.stacktrace:*", "stack"),
        ("done status:500,502", "done and status in (500, 502)", "slow"),
        ("status=200,500", "status in (200, 500)", "fast slow"),
        ("service:access service:backup", "service in (access, backup)", "ok absent gateway failed declined"),
        ("Host:omsedi", "Host:*omsedi*", "json"),
    ],
)
def test_suggestion_finds_what_was_meant(search, q, suggestion, expected):
    (hint,) = search(q)[1]

    assert hint["suggestions"][0] == suggestion
    assert search(suggestion) == (expected, [])


@pytest.mark.parametrize(
    ("q", "parameters", "message"),
    [
        ("", {"service": "acess"}, "no such service: acess; similar names: access"),
        ("size>1", {"service": "access"}, "no log record of the selected service in the time range has the attribute"),
        ("size > 1s", {}, "no value of size in the time range is a duration; write a number without a unit"),
        ("-level:loud", {}, "no such level: loud; the levels are unspecified, trace, debug, info, warn, error, fatal"),
    ],
)
def test_hint_says_what_the_data_lacks(search, q, parameters, message):
    assert search(q, **parameters)[1][0]["message"].startswith(message)


@pytest.mark.parametrize(
    ("q", "advice"),
    [
        ("declined|refused", "(write declined or refused)"),
        ("service:cart a|b", "(write service:cart (a or b))"),
        ('"{OriginalFormat}" = "Hi {x}"', 'write log."{OriginalFormat}"'),
    ],
)
def test_error_says_what_to_write(service, q, advice):
    assert advice in service.response("/api/v1/logs", {"q": q}).json()["detail"]


def test_reading_is_offered_if_it_cannot_be_checked_in_time(search, monkeypatch):
    async def time_out(*_):
        raise QueryTimeout

    monkeypatch.setattr(advisor, "_is_missing", time_out)

    assert search("^nothing")[1][0]["suggestions"] == ["body =~ '^nothing'"]
