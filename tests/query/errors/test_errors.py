from __future__ import annotations

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.support.clock import NOW
from tests.support.spans import key_values, request, span

START = NOW - 600 * 10**9
SINCE = {"from": str(START - 60 * 10**9)}
PYTHON = """Traceback (most recent call last):
  File "/srv/shop/web.py", line {line}, in handle
    return get_cart(user)
  File "/srv/shop/cart.py", line 12, in get_cart
    raise KeyError(user)
KeyError: '{user}'
"""
JAVA = """java.lang.IllegalStateException: closed
\tat com.shop.Pool.take(Pool.java:{line})
\tat com.shop.Db.query(Db.java:7)
"""


def failed_span(number, kind, message, stack):
    """Return a span with an exception, `number` minutes after START."""
    result = span("GET /cart", start=START + number * 60 * 10**9, error=True)
    attributes = {"exception.type": kind, "exception.message": message, "exception.stacktrace": stack}
    result.events.append(Span.Event(time_unix_nano=START, name="exception", attributes=key_values(attributes)))
    return result


def test_errors_with_other_users_and_lines_form_one_group(service, tenant):
    python = [
        failed_span(number, "KeyError", f"no user '{user}' in 0x7f{user}", PYTHON.format(line=number, user=user))
        for number, user in enumerate(["17", "23", "99"])
    ]
    java = failed_span(5, "IllegalStateException", "closed", JAVA.format(line=3))
    old_version, new_version = request({"web": python[:2]}), request({"web": [python[2]]})
    for batch, version in ((old_version, "1.0"), (new_version, "1.1")):
        batch.resource_spans[0].resource.attributes.extend(key_values({"service.version": version}))
    service.feed([old_version, new_version, request({"db": [java, span(start=START)]})], tenant=tenant)

    errors = service.get("/api/v1/errors", {**SINCE, "step": "1m"}, tenant=tenant)

    first, second = errors["groups"]
    assert (errors["total"], errors["exceptions"]) == (2, 4)
    assert (first["service"], first["type"], first["message"], first["count"]) == (
        "web",
        "KeyError",
        "no user ? in ?",
        3,
    )
    assert (first["example"], first["frames"]) == ("no user '99' in 0x7f99", ["cart.py get_cart", "web.py handle"])
    assert (first["versions"], [item["count"] for item in first["counts"]]) == (["1.0", "1.1"], [1, 1, 1])
    assert first["traces"] == [item.trace_id.hex() for item in reversed(python)]
    assert (first["first_seen"], first["last_seen"]) == (str(START), str(START + 120 * 10**9))
    assert (second["service"], second["frames"]) == ("db", ["com.shop.Pool.take", "com.shop.Db.query"])


def test_apostrophe_within_word_starts_no_quotation(service, tenant):
    messages = [
        "can't reach 'db-a' (1)",
        "can't reach 'db-b' (2)",
        "can't find bob, won't retry",
        "can't open it, won't retry",
    ]
    service.feed([request({"web": [failed_span(1, "E", text, "") for text in messages]})], tenant=tenant)

    errors = service.get("/api/v1/errors", SINCE, tenant=tenant)

    assert {item["message"]: item["count"] for item in errors["groups"]} == {
        "can't reach ? (?)": 2,
        "can't find bob, won't retry": 1,
        "can't open it, won't retry": 1,
    }


def test_javascript_frame_is_function_or_file(service, tenant):
    stack = "E: x\n    at new Cart (/app/a.js:1:2)\n    at async load (/app/a.js:3:4)\n    at /app/b.js:5:6"
    service.feed([request({"web": [failed_span(1, "E", "x", stack)]})], tenant=tenant)

    (group,) = service.get("/api/v1/errors", SINCE, tenant=tenant)["groups"]

    assert group["frames"] == ["Cart", "load", "/app/b.js"]


@pytest.mark.slow
def test_long_message_is_truncated_between_characters(service, tenant):
    service.feed([request({"web": [failed_span(0, "ValueError", "x" + "ü" * 2000, "")]})], tenant=tenant)

    (group,) = service.get("/api/v1/errors", SINCE, tenant=tenant)["groups"]

    assert group["message"] == group["example"] == "x" + "ü" * 1023


@pytest.mark.slow
def test_exception_without_message_has_that_of_the_status(service, tenant):
    aborted, other = failed_span(0, "Exception", "", ""), failed_span(1, "KeyError", "closed", "")
    for item in (aborted, other):
        item.status.message = "the bank of card 42 does not answer"
    service.feed([request({"payment": [aborted, other]})], tenant=tenant)

    groups = service.get("/api/v1/errors", SINCE, tenant=tenant)["groups"]

    assert {item["type"]: (item["message"], item["example"]) for item in groups} == {
        "Exception": ("the bank of card ? does not answer", "the bank of card 42 does not answer"),
        "KeyError": ("closed", "closed"),
    }


@pytest.mark.slow
def test_exception_without_message_has_that_of_the_caller(service, tenant):
    declined, unexplained = failed_span(0, "Exception", "", ""), failed_span(1, "Exception", "", "")
    caller = span("/Payment/Charge", trace_id=declined.trace_id, start=START - 10**6, error=True)
    caller.status.message = "card 42 is declined"
    declined.parent_span_id = caller.span_id
    service.feed([request({"checkout": [caller], "payment": [declined, unexplained]})], tenant=tenant)

    groups = service.get("/api/v1/errors", {**SINCE, "service": "payment"}, tenant=tenant)["groups"]

    assert {item["traces"][0]: item["message"] for item in groups} == {
        declined.trace_id.hex(): "card ? is declined",
        unexplained.trace_id.hex(): "",
    }


def test_errors_are_selected_by_service_and_filter(service, tenant):
    service.feed(
        [request({"web": [failed_span(0, "A", "a", "")], "db": [failed_span(0, "B", "b", "")]})], tenant=tenant
    )

    def types(**parameters):
        return [
            item["type"] for item in service.get("/api/v1/errors", {**SINCE, **parameters}, tenant=tenant)["groups"]
        ]

    assert (types(service="web"), types(q='service = "db"'), types(q="status = ok")) == (["A"], ["B"], [])


@pytest.mark.slow
def test_first_occurrence_does_not_depend_on_range(service, tenant):
    service.feed(
        [
            request(
                {
                    "web": [failed_span(number, "E", f"no user {number}", "") for number in (1, 5)],
                    "db": [failed_span(2, "E", "", "")],
                }
            )
        ],
        tenant=tenant,
    )

    (group,) = service.get("/api/v1/errors", {"from": str(START + 4 * 60 * 10**9)}, tenant=tenant)["groups"]
    first = {item["id"]: item["first_seen"] for item in service.get("/api/v1/errors/first", tenant=tenant)["groups"]}
    web_groups = service.get("/api/v1/errors/first", {"q": 'service = "web"'}, tenant=tenant)["groups"]

    assert group["first_seen"] == str(START + 5 * 60 * 10**9)
    assert first[group["id"]] == str(START + 60 * 10**9)
    assert (len(first), web_groups) == (2, [{"id": group["id"], "first_seen": first[group["id"]]}])


@pytest.mark.slow
def test_first_occurrence_reads_old_hours_once_and_notices_late_spans(service, tenant):
    day = -24 * 60
    others = [span(start=START + 2 * day * 60 * 10**9) for _ in range(2000)]
    service.feed(
        [request({"web": [*others, failed_span(day, "E", "x", ""), failed_span(0, "E", "x", "")]})], tenant=tenant
    )
    (group,) = service.get("/api/v1/errors", SINCE, tenant=tenant)["groups"]

    def first():
        answer = service.get("/api/v1/errors/first", {"ids": [group["id"], "unknown"]}, tenant=tenant)
        (occurrence,) = answer["groups"]
        return (int(occurrence["first_seen"]) - START) // (60 * 10**9), answer["meta"]["rows_read"]

    (cold, cold_rows), (warm, warm_rows) = first(), first()
    service.feed([request({"web": [failed_span(2 * day, "E", "x", "")]})], tenant=tenant)

    assert (cold, warm, first()[0]) == (day, day, 2 * day)
    assert warm_rows <= cold_rows - len(others)


@pytest.mark.slow
@pytest.mark.parametrize("is_passed_on", [True, False])
def test_cause_is_the_deepest_exception_below_failed_spans(service, tenant, is_passed_on):
    web, cart, bank = (failed_span(0, "Error", "rpc error: code = Aborted desc = closed", "") for _ in range(3))
    call = span(start=START, error=is_passed_on)
    for parent, child in ((web, call), (call, cart), (cart, bank)):
        child.trace_id, child.parent_span_id = parent.trace_id, parent.span_id
    service.feed([request({"web": [web, call], "cart": [cart], "bank": [bank]})], tenant=tenant)

    answer = service.get("/api/v1/errors", {**SINCE, "causes": "true"}, tenant=tenant)

    groups = {group["service"]: group for group in answer["groups"]}
    origin = {"id": groups["bank"]["id"], "service": "bank", "type": "Error"}
    causes = {name: group["cause"] for name, group in groups.items()}
    assert causes == {"web": origin if is_passed_on else None, "cart": origin, "bank": None}
    details = service.get(f"/api/v1/errors/{groups['cart']['id']}", SINCE, tenant=tenant)["group"]
    assert (details["cause"], details["summary"]) == (origin, "Aborted: closed")


@pytest.mark.slow
def test_cause_is_found_at_the_start_of_a_long_span(service, tenant):
    job, call = failed_span(0, "JobFailed", "1 step failed", ""), failed_span(-120, "Timeout", "no answer", "")
    job.start_time_unix_nano, call.trace_id, call.parent_span_id = call.start_time_unix_nano, job.trace_id, job.span_id
    service.feed([request({"etl": [job], "bank": [call]})], tenant=tenant)

    (group,) = service.get("/api/v1/errors", {**SINCE, "causes": "true"}, tenant=tenant)["groups"]

    assert (group["type"], group["cause"]["type"]) == ("JobFailed", "Timeout")
