"""An explanation begins with the harm, and names requests. Times are milliseconds within a trace."""

import re

import pytest
from spanhouse_alerting.incidents.evidence import summarize
from spanhouse_query.explain import sample
from spanhouse_query.interface.explanations import Explanation

from tests.query.explain.shop import RANGES
from tests.query.explain.test_circumstances import level, reasons
from tests.query.explain.test_mechanisms import DATABASE, check, host, serve
from tests.query.metrics.ingest import feed
from tests.support.logs import ERROR, WARN, logs_request, record, store_logs
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, MILLISECOND, SERVER

pytestmark = pytest.mark.slow


def handle(trace, end, *, fails=False):
    """Add a request for one of two routes, whose handlers have the same name. Return that span."""
    route = {"http.request.method": "GET", "http.route": f"/{'ab'[trace.number % 2]}"}
    return trace.add(
        "web", "handler", INTERNAL, 1, end - 1, trace.root(end, "GET", error=fails, attributes=route), error=fails
    )


def resolve(trace, end, *, fails=False):
    """Add a request for one of two GraphQL operations. Return the span of a resolver."""
    name = ("Search", "Menu")[trace.number % 2]
    operation = {"graphql.operation.type": "query", "graphql.operation.name": name}
    query = trace.add("web", "execute", INTERNAL, 1, end - 1, trace.root(end, "POST /graphql"), attributes=operation)
    return trace.add("web", "resolve", INTERNAL, 2, 4, query, error=fails, attributes={"graphql.field.name": "opens"})


def is_hit(trace):
    return bool(trace.is_window and trace.number % 2)


def failing_handler(trace):
    handle(trace, 25, fails=is_hit(trace))


def failing_resolver(trace):
    resolve(trace, 25, fails=is_hit(trace))


def handler_that_misses_its_cache(trace):
    handler = handle(trace, trace.time(300 if is_hit(trace) else 25) + 100 * is_hit(trace))
    if is_hit(trace):
        trace.query(handler, 2, 102)


def one_slow_statement_among_fast_ones(trace):
    lock = trace.time(5, 400) if trace.number % 2 else 5
    handler = handle(trace, lock + 20)
    trace.query(handler, 2, 6)
    if trace.number % 2:
        trace.add("web", "INSERT", CLIENT, 7, 7 + lock, handler, attributes=DATABASE)


def reset_connections(trace):
    fails, reconnects = (trace.is_window and trace.number % 4 == rest for rest in (0, 1))
    root = trace.root(25, error=fails)
    if fails:
        trace.add("web", "GET", CLIENT, 2, 4, root, error=True, attributes=host("stock"))
    else:
        serve(trace, root, "stock", 2, 22)
    if reconnects:
        trace.add("web", "tcp.connect", INTERNAL, 1, 1.2, root)


def slow_call_in_few_requests(trace):
    if trace.number % 8:
        return trace.root(300 * trace.time(1) ** 4)
    gap = trace.time(2, 200)
    return serve(trace, trace.root(gap + 25), "stock", 1, gap + 22, wait=gap)


CASES = [
    (
        failing_handler,
        "web",
        "50 % of the requests of web fail instead of 0 %. GET /b in web fails in 100 % of its traces instead of 0 %.",
    ),
    (failing_resolver, "web", "…. query Menu in web (step resolve) fails in 100 % of its traces instead of 0 %."),
    (
        handler_that_misses_its_cache,
        "web",
        "…. GET /b in web adds SELECT at postgresql in 100 % of its traces instead of 0 %, which adds 100 ms.",
    ),
    (
        one_slow_statement_among_fast_ones,
        "postgresql",
        "Requests for GET /b in web take on average # ms instead of # ms. INSERT from web to postgresql takes ….",
    ),
    (reset_connections, "stock", "25 % of the requests of web fail instead of 0 %. Calls from web to stock fail …."),
    (slow_call_in_few_requests, "stock", "The affected requests of web take on average # ms instead of # ms. Calls …."),
]


@pytest.mark.parametrize(("write", "cause", "summary"), CASES, ids=[case[0].__name__ for case in CASES])
def test_summary_names_the_harm_and_the_request(compare, write, cause, summary):
    check(compare(write), cause, summary)


@pytest.mark.parametrize("write", [failing_handler, failing_resolver])
def test_request_has_the_same_name_as_in_rollups(service, tenant, compare, write):
    name = re.match(r"(.*) in web", compare(write)["causes"][0]["text"])[1]

    parameters = {"by": "request", "from": RANGES["from"], "to": RANGES["to"]}
    operations = service.get("/api/v1/services/web/operations", parameters, tenant=tenant)["operations"]
    assert [own["operation"] for own in operations if own["errors"]] == [name]


def failing_cache_with_a_fallback(trace):
    trace.add("web", "GET", CLIENT, 1, 2, trace.root(25), error=trace.is_window, attributes=host("cache.example"))


def work_that_moved_to_the_database(trace):
    trace.query(trace.root(100), 1, 1 + trace.time(5, 50))


@pytest.mark.parametrize("write", [failing_cache_with_a_fallback, work_that_moved_to_the_database])
def test_change_without_harm_is_no_likely_cause(service, tenant, compare, write):
    answer = compare(write)

    assert answer["verdict"] == "unclear"
    assert answer["summary"].startswith("Requests are not clearly slower or less reliable. The greatest change: ")


@pytest.mark.parametrize(("is_renamed", "verdict"), [(False, "unclear"), (True, "no_change")])
def test_requests_that_stop_are_harm_unless_they_are_renamed(compare, is_renamed, verdict):
    def write(trace):
        trace.root(25)
        if is_renamed or not trace.is_window:
            trace.add("billing", "charge all" if trace.is_window else "charge", INTERNAL, 0, 25)

    answer = compare(write)

    assert answer["verdict"] == verdict
    assert answer["summary"].startswith("Requests for charge in billing run 0 times per second") != is_renamed


def test_burst_in_the_baseline_is_not_missed(compare):
    def write(trace):
        trace.root(25)
        for _ in range(8 * (trace.number < 10 and not trace.is_window)):
            trace.add("billing", "charge", INTERNAL, 0, 25)

    assert compare(write)["verdict"] == "no_change"


@pytest.mark.parametrize(("calls_another", "verdict"), [(False, "unclear"), (True, "likely")])
def test_slow_response_needs_evidence_for_one_end(compare, calls_another, verdict):
    def write(trace):
        end = 30 + trace.time(2, 300)
        root = trace.root(end + 1)
        trace.add("stock", "GET /items", SERVER, 11, 29, trace.add("web", "GET", CLIENT, 10, end, root))
        if calls_another:
            trace.call(root, "auth", 1, 9)

    answer = compare(write)

    assert (answer["verdict"], [cause["service"] for cause in answer["causes"]]) == (verdict, ["stock", "web"])
    assert ("The cause can be stock or web: " in answer["summary"]) != calls_another


def test_summary_has_one_reason(service, tenant, compare):
    metrics = [level(3, 90), level(3, 60)]
    metrics[1].name = "other"
    feed(service, tenant, {"web": metrics})

    assert reasons(compare(lambda trace: trace.root(trace.time(25, 400)))) == ["In web, any is 90 instead of 3."]


@pytest.mark.parametrize(("logged", "is_reason"), [("Failure: the id is out of range", False), ("disk full", True)])
def test_logged_error_is_a_reason_unless_it_repeats_the_failure(service, tenant, compare, logged, is_reason):
    def write(trace):
        root = trace.root(25, error=trace.is_window)
        root.status.message = "the id is out of range"
        if trace.is_window:
            at = root.end_time_unix_nano
            records.append(record("failed", at=at, severity=ERROR, attributes={"error": logged}))
        if trace.is_window and trace.number == 79:
            store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    records = []

    assert len(reasons(compare(write))) == is_reason


def test_error_that_a_caller_logs_follows_the_call_to_the_released_service(service, tenant, compare):
    def write(trace):
        root = trace.root(60)
        serve(trace, root, "stock", 1, 22)
        if trace.is_window:
            records.append(record("name is null", at=root.end_time_unix_nano, severity=ERROR, span=root))
        else:
            serve(trace, root, "hours", 23, 50)
            records.append(record("request served", at=root.end_time_unix_nano, span=root))
        if trace.is_window and trace.number == 79:
            store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    records = []

    check(compare(write, released="stock"), "stock", '…GET /page in web logs the error "name is null" in 100 % ….')


@pytest.mark.parametrize(("slow_requests", "verdict"), [(1, "unclear"), (3, "likely")])
def test_few_requests_far_beyond_the_earlier_maximum_are_harm(compare, slow_requests, verdict):
    def write(trace):
        end = trace.time(20) + 8000 * (trace.is_window and trace.number < slow_requests)
        trace.call(trace.root(end + 2), "labels", 1, end + 1)

    answer = compare(write)

    assert answer["verdict"] == verdict
    assert [cause["service"] for cause in answer["causes"]] == ["labels"] * (verdict == "likely")


def few_fail(trace):
    trace.root(25, error=trace.is_window and trace.number < 16)


def few_hang(trace):
    trace.root(8000 if trace.is_window and trace.number < 3 else 25)


def all_slow_down(trace):
    trace.root(trace.time(25, 100))


ROLLUP_HARMS = {
    few_fail: r"20 % of the requests .*web fail instead of 0 %",
    few_hang: r"3.8 % of the requests for GET /page in web take at least [\d.]+ s instead of at most 2[\d.]+ ms",
    all_slow_down: r"Requests for GET /page in web take on average [\d.]+ ms instead of 2[\d.]+ ms",
}


@pytest.mark.parametrize("write", ROLLUP_HARMS)
def test_rollups_report_the_harm_that_the_sample_misses(compare, monkeypatch, write):
    monkeypatch.setattr(sample, "_SPANS_SQL", f"{sample._SPANS_SQL} AND status != 'error' AND duration < 40000000")

    answer = compare(write)

    assert (answer["verdict"], answer["causes"]) == ("unclear", [])
    assert re.fullmatch(f"{ROLLUP_HARMS[write]}. No examined trace shows why.", answer["summary"]), answer["summary"]


def test_rollups_of_other_services_are_no_harm(compare):
    def write(trace):
        few_fail(trace)
        trace.add("stock", "GET /items", SERVER, 0, 25)

    assert compare(write, service="stock")["verdict"] == "no_change"


def open_stream(trace, seconds, *, code, server_fails):
    """Add a call of a marked stream, and a request beside it."""
    trace.root(25)
    attributes = {"rpc.system": "grpc", "rpc.grpc.status_code": code}
    client = trace.add("web", "Events", CLIENT, 0, 1000 * seconds, error=bool(code), attributes=attributes)
    attributes = {"http.long_running": True, **(attributes if server_fails else {})}
    trace.add("flags", "Events", SERVER, 1, 1000 * seconds - 1, client, error=server_fails, attributes=attributes)


@pytest.mark.parametrize("server_fails", [False, True])
def test_streams_that_last_longer_and_are_renewed_are_no_harm(compare, server_fails):
    def write(trace):
        if trace.is_window:
            open_stream(trace, 70, code=4, server_fails=server_fails)
        else:
            open_stream(trace, 2, code=0, server_fails=False)

    assert compare(write)["verdict"] == "no_change"


def test_streams_that_break_are_harm(compare):
    answer = compare(lambda trace: open_stream(trace, 2, code=13 * trace.is_window, server_fails=trace.is_window))

    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", "flags")


def test_slow_consumer_is_the_cause_and_not_its_queue(compare):
    queue = {"messaging.system": "kafka", "messaging.destination.name": "orders"}

    answer = compare(lambda trace: trace.add("fraud", "process", CONSUMER, 0, trace.time(4, 1000), attributes=queue))

    check(answer, "fraud", "… process in fraud takes on average … of its own time.")


def test_cause_states_the_time_of_the_affected_statement(compare):
    def write(trace):
        is_deals = trace.number % 4 == 0
        delay = 200 * (is_deals and trace.is_window)
        call = trace.add("shopper", "GET", CLIENT, 0, 21 + delay)
        root = trace.add("web", "GET /deals" if is_deals else "GET /product", SERVER, 0, 20 + delay, call)
        trace.query(root, 2, 3)
        trace.query(root, 4, 5 + delay)

    answer = compare(write)

    assert answer["headline"] == "postgresql takes 200 ms longer"
    check(
        answer,
        "postgresql",
        "Requests for GET /deals in web take on average 220 ms instead of 20 ms. "
        "SELECT from web to postgresql takes on average 201 ms instead of 1 ms, in 12 % of the calls.",
    )
    cause = summarize(Explanation.model_validate(answer), ["web"])
    assert (cause.added_ms, cause.headline) == (200, answer["headline"])
    assert "201 ms instead of 1 ms" in cause.text


def test_warning_of_the_slow_operation_comes_before_its_effects(service, tenant, compare):
    def write(trace):
        wait, work = trace.time(2, 1500), trace.time(10, 6000)
        root = trace.root(wait + work + 8, attributes={"response_flags": "UT" if trace.is_window else "-"})
        server = serve(trace, root, "ad", 1, wait + work + 6, wait=wait)
        if trace.is_window:
            at = server.start_time_unix_nano + MILLISECOND
            records.append(record("collecting garbage", at=at, severity=WARN, span=server))
        else:
            records.append(record("served", at=server.end_time_unix_nano, span=server))
        if trace.is_window and trace.number == 79:
            store_logs(service.store, logs_request({"ad": records}), tenant=tenant)

    records = []

    answer = compare(write, intervals=(0.5, 0.5))

    check(answer, "ad", '… logs the warning "collecting garbage" in 100 % of its traces instead of 0 %.')
    assert answer["triggers"] == []
