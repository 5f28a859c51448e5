"""The summary names the mechanism and the trigger of a change. Times are milliseconds within a trace."""

import re

import pytest

from tests.query.explain.shop import BASELINE, MINUTE, WINDOW
from tests.query.metrics.ingest import feed
from tests.support.metrics import gauge, number
from tests.support.spans import CLIENT, INTERNAL, SERVER, key_values

STATUS = "http.response.status_code"
DATABASE = {"db.system.name": "postgresql"}


def host(name, **attributes):
    return {"server.address": name, **attributes}


def serve(trace, parent, service, start, end, *, fails=False, wait=1, attributes=None):
    """Add a call from web with its server span, and return that span."""
    call = trace.add("web", "GET", CLIENT, start, end, parent, error=fails, attributes=host(service))
    return trace.add(service, "GET /items", SERVER, start + wait, end - 1, call, attributes=attributes)


def outage_behind_a_connection_span(trace):
    root = trace.root(25, error=trace.is_window)
    if not trace.is_window:
        return serve(trace, root, "stock", 1, 22)
    call = trace.add("web", "GET", CLIENT, 1, 1 + trace.time(3), root, error=True, attributes=host("stock"))
    call.status.message = "connect ECONNREFUSED 10.0.0.7:80"
    return trace.add("web", "tcp.connect", INTERNAL, 1, 2, call, error=True)


def rejected_by_callee(trace, attributes=None):
    rejects = trace.is_window and trace.number % 2
    attributes = attributes or {"http.status_code": 401}
    root = trace.root(25, attributes={STATUS: 401 if rejects else 200})
    serve(trace, root, "auth", 1, 22, fails=rejects, attributes=attributes if rejects else None)


def rejected_with_grpc(trace):
    rejected_by_callee(trace, {"rpc.grpc.status_code": 7})


def missing_pages_with_exceptions(trace):
    is_missing = trace.is_window and trace.number % 2
    root = trace.root(25, error=is_missing, attributes={STATUS: 404 if is_missing else 200})
    trace.add("web", "view", INTERNAL, 1, 20, root, error=is_missing)


def throttled_by_a_host(trace):
    attributes = host("pay.example", **{STATUS: 429 if trace.is_window else 200})
    handler = trace.add("web", "handler", INTERNAL, 1, 24, trace.root(25, error=trace.is_window))
    trace.add("web", "POST", CLIENT, 2, 22, handler, error=trace.is_window, attributes=attributes)


def exception_with_values(trace):
    root = trace.root(25, error=trace.is_window)
    message = f"no account for user{trace.number}@example.com"
    root.events.add(
        name="exception", attributes=key_values({"exception.type": "KeyError", "exception.message": message})
    )


def shorter_timeout(trace):
    work = trace.time(150)
    if not trace.is_window:
        return serve(trace, trace.root(work + 5), "stock", 1, work + 3)
    root = trace.root(305, error=True)
    for start in (1, 102, 203):
        call = trace.add("web", "GET", CLIENT, start, start + 100, root, error=True, attributes=host("stock"))
        trace.add("stock", "GET /items", SERVER, start + 1, start + 1 + work, call)
    return root


def call_to_a_new_host(trace):
    is_on = trace.is_window and trace.number % 2
    root = trace.root(425 if is_on else 25)
    flag = {"feature_flag.key": "offers", "feature_flag.result.variant": "on" if is_on else "off"}
    root.events.add(name="feature_flag.evaluation", attributes=key_values(flag))
    serve(trace, root, "stock", 1, 22)
    if is_on:
        trace.add("web", "GET", CLIENT, 24, 424, root, attributes=host("ads.example"))


def heavy_tenant(trace):
    is_heavy = trace.is_window and trace.number % 3 == 0
    work = trace.time(500 if is_heavy else 20)
    root = trace.root(work + 5, attributes={"tenant.id": "big" if is_heavy else f"t{trace.number % 7}"})
    serve(trace, root, "stock", 1, work + 3)


def locked_table(trace):
    lock = trace.time(5, 400)
    root = trace.root(lock + 10)
    for table, start, end in (("users", 1, 5), ("stock", 6, 6 + lock)):
        attributes = DATABASE | {"db.statement": f"UPDATE {table} SET n = {trace.number}"}
        trace.add("web", "UPDATE", CLIENT, start, end, root, attributes=attributes)


def wait_with_a_span(trace):
    wait = trace.time(300) if trace.is_window else 0
    root = trace.root(wait + 20)
    if wait:
        trace.add("web", "connect", CLIENT, 1, wait, root, attributes=DATABASE)
    trace.query(root, wait + 1, wait + 15)


def wait_without_a_span(trace):
    wait = trace.time(2, 300)
    trace.query(trace.root(wait + 20, f"GET /{'ab'[trace.number % 2]}"), wait, wait + 18)


def calls_in_turn(trace):
    work = trace.time(50)
    step = work if trace.is_window else 0
    root = trace.root(3 * step + work + 5)
    for index in range(4):
        serve(trace, root, "route", 1 + index * step, 1 + index * step + work)


def check(answer, cause, summary):
    """Check a likely cause. In `summary`, # stands for a number and … for any text."""
    pattern = re.escape(summary).replace(r"\#", r"[\d.]+").replace("…", ".*")
    assert re.fullmatch(pattern, answer["summary"]), answer["summary"]
    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", cause)


CASES = [
    (
        outage_behind_a_connection_span,
        "stock",
        "100 % of the requests of web fail instead of 0 %. stock sends no spans, and calls to it from web fail in "
        '100 % of their traces instead of 0 %, with "connect ECONNREFUSED *".',
    ),
    (
        rejected_by_callee,
        "auth",
        "50 % of the requests of web are rejected instead of 0 %. "
        "auth answers 50 % of its requests with 401 instead of 0 %.",
    ),
    (rejected_with_grpc, "auth", "… auth answers 50 % of its requests with PERMISSION_DENIED instead of 0 %."),
    (
        missing_pages_with_exceptions,
        "web",
        "… are rejected …. web answers 50 % of its requests with 404 instead of 0 %.",
    ),
    (throttled_by_a_host, "pay.example", "… Calls from web to pay.example fail in …, with the status 429."),
    (exception_with_values, "web", '… fails in 100 % of its traces instead of 0 %, with "KeyError: no account for *".'),
    (shorter_timeout, "web", "… web gives up on stock after 100 ms and tries 3 times, although # % of these …."),
    (
        call_to_a_new_host,
        "web",
        "Requests of web take on average # ms instead of 25 ms. GET /page in web adds GET at ads.example in 50 % of "
        "its traces instead of 0 %, which adds 400 ms. 100 % of the affected traces have the flag offers = on, ….",
    ),
    (heavy_tenant, "stock", "… in # % of the calls. 100 % of the affected traces have tenant.id = big, against 0 % …."),
    (locked_table, "postgresql", '…; the statement is "UPDATE stock SET n = ?".'),
    (wait_with_a_span, "web", "… Requests of web wait on average # ms instead of 0… for a connection to postgresql."),
    (wait_without_a_span, "web", "… in web takes on average # ms instead of # ms of its own time."),
    (calls_in_turn, "web", "… in web makes its calls one after another instead of in parallel, which adds # ms."),
]


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(("write", "cause", "summary"), CASES, ids=[case[0].__name__ for case in CASES])
def test_summary_names_the_mechanism(compare, write, cause, summary):
    check(compare(write), cause, summary)


@pytest.mark.slow
@pytest.mark.parametrize("released", ["auth", "web"])
def test_rejections_belong_to_the_end_of_the_call_that_was_released(compare, released):
    answer = compare(rejected_by_callee, released=released)

    check(answer, released, f"… with 401 instead of 0 %. {released} runs the new version 2.")
    assert [(trigger["type"], trigger["service"]) for trigger in answer["triggers"]] == [("release", released)]


@pytest.mark.slow
def test_filter_of_rejections_finds_them(service, tenant, compare):
    cause = compare(rejected_by_callee)["causes"][0]

    parameters = {"q": cause["q"], "from": BASELINE, "limit": 100}
    assert len(service.get("/api/v1/traces", parameters, tenant=tenant)["traces"]) == 40


@pytest.mark.slow
def test_rejections_beside_the_usual_requests_are_no_likely_cause(compare):
    answer = compare(missing_pages_with_exceptions, intervals=(2, 1))

    assert answer["verdict"] == "unclear"
    assert "with 404 instead of 0 %, but about as many requests succeed as before." in answer["summary"]


@pytest.mark.slow
@pytest.mark.parametrize(("message", "cause"), [("certificate has expired", "pay.example"), ("read timed out", "web")])
def test_fast_failure_is_a_shorter_timeout_only_if_it_says_so(compare, message, cause):
    def write(trace):
        end = 41 if trace.is_window else trace.time(200)
        root = trace.root(end + 2, error=trace.is_window)
        call = trace.add("web", "POST", CLIENT, 1, end, root, error=trace.is_window, attributes=host("pay.example"))
        call.status.message = message

    assert compare(write)["causes"][0]["service"] == cause


@pytest.mark.slow
def test_address_that_unaffected_requests_have_too_is_no_trigger(compare):
    def write(trace):
        address = "10.0.0.9" if trace.is_window else "10.0.0.1"
        trace.root(25, error=trace.is_window and trace.number % 2, attributes={"client.address": address})

    assert compare(write)["triggers"] == []


@pytest.mark.slow
def test_user_of_an_experiment_is_a_client_and_no_flag(compare):
    def write(trace):
        fails = trace.is_window and trace.number % 2
        trace.root(25, error=fails, attributes={"experiment.user_id": "u1" if fails else "u2"})

    assert [trigger["type"] for trigger in compare(write)["triggers"]] == ["client"]


@pytest.mark.slow
def test_denser_bursts_are_no_surge(compare):
    def write(trace):
        start = trace.number // 20 * 50_000 + trace.number % 20 * (100 if trace.is_window else 500)
        trace.add("web", "GET /page", SERVER, start, start + trace.time(25))

    assert compare(write, intervals=(0, 0))["triggers"] == []


@pytest.mark.slow
def test_surge_is_the_trigger_of_a_slowdown(compare):
    answer = compare(lambda trace: trace.root(trace.time(25, 400)), intervals=(2, 0.2))

    check(answer, "web", "… of its own time. GET /page in web has 5 requests per second instead of 0.5.")


@pytest.mark.slow
def test_short_baseline_in_a_long_range_is_no_surge(compare):
    answer = compare(lambda trace: trace.root(trace.time(25)), baseline_from=BASELINE - 60 * MINUTE)

    assert (answer["verdict"], answer["triggers"]) == ("no_change", [])


@pytest.mark.slow
def test_slow_host_that_occupies_the_workers_comes_before_their_queue(compare):
    def write(trace):
        wait, supply = trace.time(2, 1500), trace.time(100, 3000) if trace.number % 2 else 5
        server = serve(trace, trace.root(wait + supply + 8), "catalog", 1, wait + supply + 6, wait=wait)
        name = "supplier.example" if trace.number % 2 else "cache.example"
        trace.add("catalog", "GET", CLIENT, wait + 2, wait + 2 + supply, server, attributes=host(name))

    answer = compare(write, intervals=(0.5, 0.5))

    check(answer, "supplier.example", "… On average # requests of catalog wait for supplier.example instead of #, ….")
    assert re.match(r"Calls from web wait on average .* for catalog or the network", answer["causes"][1]["text"])


@pytest.mark.slow
def test_blocked_event_loop_explains_the_slow_calls_of_its_service(service, tenant, compare):
    points = [number(delay, at=at + MINUTE) for delay, at in ((0.02, BASELINE), (0.6, WINDOW))]
    feed(service, tenant, {"web": [gauge("nodejs.eventloop.delay.p99", *points, unit="s")]})

    def write(trace):
        end = trace.time(2, 300) + 20
        serve(trace, trace.root(end + 2), "stock", 1, end, wait=end - 20)

    check(compare(write), "web", "… The event loop of web is blocked: its p99 delay is 600 ms instead of 20 ms.")


@pytest.mark.slow
def test_pending_requests_of_a_pool_are_named(service, tenant, compare):
    points = [number(pending, at=at + MINUTE) for pending, at in ((0, BASELINE), (6, WINDOW))]
    feed(service, tenant, {"web": [gauge("db.client.connection.pending_requests", *points)]})

    answer = compare(lambda trace: trace.root(trace.time(25, 400)))

    check(answer, "web", "… In web, db.client.connection.pending_requests is 6 instead of 0.")


@pytest.mark.slow
def test_two_faults_are_both_in_the_summary(compare):
    def write(trace):
        work = trace.time(20, 300)
        root = trace.root(work + 30)
        trace.call(root, "auth", 1, 10, error=trace.is_window and trace.number % 3 == 0)
        trace.call(root, "stock", 11, 11 + work)

    answer = compare(write)

    assert "auth fails in 34 % of its traces" in answer["summary"]
    assert "GET /items in stock takes on average" in answer["summary"]


def test_long_delay_does_not_hide_unrelated_failures(compare):
    def write(trace):
        if trace.number % 2:
            work = trace.time(10, 60_000)
            trace.call(trace.root(work + 2, "GET /ads"), "ads", 1, 1 + work)
        else:
            has_failed = trace.is_window and trace.number % 4 == 0
            trace.call(trace.root(12, error=has_failed), "stock", 1, 10, error=has_failed)

    answer = compare(write)

    first, second = answer["causes"][:2]
    assert (first["service"], second["service"]) == ("ads", "stock")
    assert first["score"] > 4 * second["score"]
    assert f"One change: {first['text']} Another change: {second['text']}" in answer["summary"]
