"""Exceptions in log records, on the endpoints for errors."""

import json

import pytest
from starlette.testclient import TestClient

from tests.query.errors.test_errors import JAVA, PYTHON, SINCE, START, failed_span
from tests.support.clock import current_time
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND, request, span
from tests.support.stack_traces import TRACES

pytestmark = pytest.mark.slow

FRAMES = "\n    at a.run (/app/a.js:1:2)"
KEY_ERROR = PYTHON.format(line=3, user="17")
CHAINED = f"{KEY_ERROR}\nDuring handling of the above exception, another exception occurred:\n\n{KEY_ERROR}"
GROUPED = """  + Exception Group Traceback (most recent call last):
  |   File "a.py", line 1, in run
  | ExceptionGroup: tasks (1 sub-exception)
  +-+---------------- 1 ----------------
    | Traceback (most recent call last):
    |   File "a.py", line 2, in task
    | OSError: full
    +------------------------------------"""
NIL_POINTER = "runtime error: invalid memory address or nil pointer dereference"
STACKS = {
    "rails": ("Shop::Gone (no cart (17)):\n\napp/cart.rb:3:in `pay'", "Shop::Gone", "no cart (17)"),
    "zap": ("ERROR no cart\nmain.pay\n\t/app/a.go:4", "", "ERROR no cart"),
    "uncaught": (f'Exception in thread "main" shop.Gone: lamp{FRAMES}', "shop.Gone", "lamp"),
    "python": (f"ERROR cannot load\n{KEY_ERROR}", "KeyError", "'17'"),
    "chained": (CHAINED.removesuffix("KeyError: '17'\n") + "shop.Gone: no: cart", "shop.Gone", "no: cart"),
    "grouped": (GROUPED, "OSError", "full"),
    "java": (
        f"12:00 ERROR c.s.ApiException - failed\n{JAVA.format(line=3)}Caused by: java.io.IOException: x{FRAMES}",
        "java.lang.IllegalStateException",
        "closed",
    ),
    "thread": (
        f'Exception in thread "main" java.lang.NullPointerException{FRAMES}',
        "java.lang.NullPointerException",
        "",
    ),
    "custom": (f"failed\ncom.shop.OutOfStock: lamp{FRAMES}", "com.shop.OutOfStock", "lamp"),
    "node": (f"/app/a.js:1\n  throw error\n  ^\n\nTypeError [ERR_ARG]: bad\nvalue{FRAMES}", "TypeError", "bad"),
    "pino": (
        json.dumps({"msg": "failed", "err": {"stack": f"Error: <b>refused</b>{FRAMES}"}}),
        "Error",
        "<b>refused</b>",
    ),
    "dotnet": (
        "Unhandled exception. System.Data.DbException (0x80): timeout\r\n ---> System.IO.IOException: inner\r\n"
        "   at Shop.Db.Query() in C:\\Db.cs:line 7",
        "System.Data.DbException",
        "timeout",
    ),
}


def exception(kind, message="", stack="", body="failed", **fields):
    attributes = {"exception.type": kind, "exception.message": message, "exception.stacktrace": stack}
    return record(body, attributes=attributes, **{"at": START} | fields)


def groups_of(service, tenant, /, **parameters):
    return service.get("/api/v1/errors", SINCE | parameters, tenant=tenant)["groups"]


@pytest.fixture(scope="module")
def plain_groups(service, shared_tenant):
    records = {name: [record(body, at=START)] for name, (body, *_) in STACKS.items()}
    records["prose"] = [record("the order has left\n  at the warehouse (Berlin)", at=START), record("Error", at=START)]
    records["typed"] = [exception("Timeout", body="no answer\nfrom the bank")]
    records["untyped"] = [record("failed", at=START, attributes={"exception.message": "card 17 declined"})]
    records |= {f"printed-{name}": [record(trace, at=START)] for name, trace in TRACES.items()}
    records |= {level: [record(f"{level} again\n{KEY_ERROR}", at=START)] for level in ("TRACE", "DEBUG", "INFO")}
    records["blank"] = [exception("")]
    store_logs(service.store, logs_request(records), tenant=shared_tenant)
    return {group["service"]: group for group in groups_of(service, shared_tenant)}


@pytest.mark.parametrize("name", STACKS)
def test_plain_stack_trace_gives_type_and_message(plain_groups, name):
    assert (plain_groups[name]["type"], plain_groups[name]["example"]) == STACKS[name][1:]


def test_record_without_trace_or_message_is_described_by_its_body(plain_groups):
    expected = {"message": "no answer", "sources": ["logs"], "traces": [], "operations": [], "frames": []}

    assert plain_groups["typed"].items() >= expected.items()
    assert plain_groups["python"]["frames"] == ["cart.py get_cart", "web.py handle"]
    assert "prose" not in plain_groups


def test_message_alone_is_an_exception(plain_groups):
    assert (plain_groups["untyped"]["type"], plain_groups["untyped"]["message"]) == ("", "card ? declined")
    assert "blank" not in plain_groups


@pytest.mark.slow
def test_exception_of_a_long_span_does_not_also_count_when_it_is_logged(service, tenant):
    job = failed_span(0, "CartError", "empty", "")
    job.start_time_unix_nano = logged_at = START - 7200 * SECOND
    service.feed([request({"web": [job]})], tenant=tenant)
    records = [exception(kind, span=job, at=logged_at) for kind in ("CartError", "OSError")]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    answer = service.get("/api/v1/errors", {"from": logged_at, "to": logged_at + 60 * SECOND}, tenant=tenant)

    assert [group["type"] for group in answer["groups"]] == ["OSError"]


def test_exception_on_span_and_in_logs_counts_once_and_keeps_its_id(service, tenant):
    failed, other = failed_span(0, "shop.CartError", "empty", KEY_ERROR), span("GET /other", start=START)
    service.feed([request({"web": [failed, other]})], tenant=tenant)
    (before,) = groups_of(service, tenant)
    repeated = [
        exception("CartError", "17", span=failed, at=START + 9 * SECOND),
        exception("Error", "empty", span=failed),
        exception("", "empty", span=failed),
        exception("CartError", at=START + SECOND // 2),
    ]
    own = [
        exception("shop.CartError", "empty", KEY_ERROR, span=other, at=START + SECOND),
        exception("shop.CartError", "empty", KEY_ERROR, at=START + 3 * SECOND),
        exception("OSError", span=failed),
    ]
    records = {"web": repeated + own, "db": [exception("shop.CartError", span=failed)]}
    store_logs(service.store, logs_request(records, version="2.0"), tenant=tenant)

    merged, *others = groups_of(service, tenant)

    assert (before["id"], before["sources"]) == (merged["id"], ["spans"])
    assert (merged["count"], merged["sources"], merged["versions"]) == (3, ["logs", "spans"], ["2.0"])
    assert (merged["traces"], merged["operations"]) == ([other.trace_id.hex(), failed.trace_id.hex()], ["GET /cart"])
    assert {(group["service"], group["type"]) for group in others} == {("web", "OSError"), ("db", "shop.CartError")}
    assert [group["count"] for group in groups_of(service, tenant, service="db")] == [1]
    assert [group["traces"] for group in groups_of(service, tenant, q='operation = "GET /other"')] == [
        [other.trace_id.hex()]
    ]


def test_group_from_logs_has_details_first_time_and_state(service, tenant):
    def log(at):
        store_logs(service.store, logs_request({"job": [record(KEY_ERROR, at=at)]}), tenant=tenant)

    def first_seen():
        return [group["first_seen"] for group in service.get("/api/v1/errors/first", tenant=tenant)["groups"]]

    log(START)
    (group,) = groups_of(service, tenant)
    path = f"/api/v1/errors/{group['id']}"
    assert first_seen() == [str(START)]
    log(START - 1)
    assert first_seen() == [str(START - 1)]
    assert service.get(path, {"from": "now-1m"}, tenant=tenant)["stacktrace"] == KEY_ERROR

    local = TestClient(service.client.app, "http://localhost", client=("127.0.0.1", 50000))
    assert local.post(f"{path}/resolve", json={}, headers={"X-Scope-OrgID": tenant}).status_code == 200
    assert [own["state"] for own in groups_of(service, tenant)] == ["resolved"]
    log(current_time())
    assert [own["is_regression"] for own in groups_of(service, tenant)] == [True]


@pytest.mark.parametrize(
    ("name", "kind", "message", "frame"),
    [
        ("dotnet", "System.InvalidOperationException", "no cart", "System.Number.ThrowFormatException[TChar]"),
        ("go", "panic", NIL_POINTER, "main.(*Cart).pay"),
        ("go-logged", "panic", NIL_POINTER, "main.(*Cart).pay"),
        ("go-deadlock", "fatal error", "all goroutines are asleep - deadlock!", "main.main"),
        ("go-signal", "SIGSEGV", "segmentation violation", "main._Cfunc_pay"),
        ("java", "java.lang.IllegalStateException", "cart 17 is closed", "Shop.pay"),
        ("node", "TypeError", "no cart", "pay"),
        ("node-logged", "TypeError", "no cart", "pay"),
        ("python-logged", "ValueError", "no cart", "shop.py pay"),
        ("ruby", "NoMethodError", "undefined method 'frist' for an instance of Array", "shop.rb Object#pay"),
        ("ruby-logged", "NoMethodError", "undefined method 'frist' for an instance of Array", "shop.rb Object#pay"),
    ],
)
def test_printed_trace_gives_type_message_and_frames(plain_groups, name, kind, message, frame):
    group = plain_groups[f"printed-{name}"]
    assert (group["type"], group["example"], group["frames"][0]) == (kind, message, frame)


def test_exception_below_the_level_info_is_no_error(plain_groups):
    assert plain_groups.keys() & {"TRACE", "DEBUG", "INFO"} == {"INFO"}
