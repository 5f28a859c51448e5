"""What else changed in the first cause, and what got better."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from spanhouse_query.errors.reasons import write_reason

from tests.query.explain.links import count_traces, read_chart
from tests.query.explain.shop import BASELINE, MINUTE, WINDOW
from tests.query.metrics.ingest import feed
from tests.support.logs import ERROR, INFO, logs_request, record, store_logs
from tests.support.metrics import DELTA, counter, gauge, histogram, number
from tests.support.spans import CONSUMER, SECOND, key_values

STEP = 10 * SECOND
TIMES = [start + index * STEP for start in (BASELINE, WINDOW) for index in range(1, 16)]
STARTED = BASELINE - 10 * MINUTE


def slower(trace):
    trace.root(trace.time(25, 400))


def reasons(answer):
    return [line["text"] for line in answer["lines"] if line["type"] == "reason"]


def total(at, usual, later):
    """Return a counter that grows at one rate per second until the window, and then at another."""
    return (usual * (min(at, WINDOW) - STARTED) + later * max(at - WINDOW, 0)) / SECOND


def level(usual, later, **options):
    return gauge("any", *(number(later if at > WINDOW else usual, at=at) for at in TIMES), **options)


PAUSES = [
    HistogramDataPoint(time_unix_nano=at, start_time_unix_nano=STARTED, count=index, sum=total(at, 0.01, 0.8))
    for index, at in enumerate(TIMES, 1)
]
DELTAS = [number(500 if at > WINDOW else 20, at=at, started=at - STEP) for at in TIMES]
CHANGED = {
    "is 90 instead of 3": level(3, 90),
    "is 2 MB instead of 900 MB": level(9e8, 2e6, unit="By"),
    "grows by 800 ms per second instead of 10 ms": histogram("any", *PAUSES),
    "grows by 50 per second instead of 2": counter("any", *DELTAS, temporality=DELTA),
}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("change", CHANGED)
def test_any_changed_metric_is_named_with_its_chart(service, tenant, compare, change):
    unchanged = [
        counter("steady", *(number(total(at, 9, 9), at=at, started=STARTED) for at in TIMES)),
        counter("burst", *(number(9000 * (at > WINDOW + MINUTE), at=at, started=STARTED) for at in TIMES)),
        gauge("swinging", *(number(100 if at > WINDOW or at == TIMES[3] else 1, at=at) for at in TIMES)),
    ]
    feed(service, tenant, {"web": [CHANGED[change], *unchanged], "other": [level(1, 5000)]})

    answer = compare(slower)

    assert reasons(answer) == [f"In web, any {change}."]
    evidence = answer["causes"][0]["evidence"][1]
    assert read_chart(service, tenant, evidence, TIMES[-1]) == [pytest.approx(evidence["after"], rel=0.25)]


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [True, False])
def test_restarts_are_counted_by_the_oldest_counter(service, tenant, compare, restarts):
    def started(at):
        return at - (at - WINDOW) % MINUTE + SECOND if restarts and at > WINDOW else STARTED

    work = [number(1, at=at + 2 * SECOND, started=started(at)) for at in TIMES]
    first_use = number(1, at=TIMES[-1], started=TIMES[-2])
    feed(service, tenant, {"web": [counter("work", *work), counter("rare", first_use)]})

    assert reasons(compare(slower)) == ["Processes of web started or restarted at least 3 times."] * restarts


@pytest.mark.slow
@pytest.mark.parametrize(("exports", "restarts"), [([30], False), ([30, 90], False), ([90], True), ([15, 20], True)])
def test_counter_that_is_dated_from_its_first_export_began_earlier(service, tenant, compare, exports, restarts):
    times = [WINDOW + seconds * SECOND for seconds in exports]
    usual = [number(total(time, 0.01, 0.01), at=time, started=STARTED) for time in TIMES if time < WINDOW]
    later = [number(0.5, at=at, started=times[0] - SECOND // 100) for at in times]
    feed(service, tenant, {"web": [counter("process.cpu.time", *usual, *later, unit="s")]})

    assert reasons(compare(slower)) == ["Processes of web started or restarted at least once."] * restarts


@pytest.mark.slow
def test_record_without_a_trace_is_quoted_with_the_error_in_its_attributes(service, tenant, compare):
    attributes = {"error": "write /data/7.tmp: no space left on device"}
    records = [record("still alive", at=at, severity=INFO) for at in TIMES]
    records += [record("flush failed", at=at, severity=ERROR, attributes=attributes) for at in TIMES[-9:]]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    assert reasons(compare(slower)) == [
        'web logs the error "flush failed" 9 times instead of 0, with "write *: no space left on device".'
    ]


@pytest.mark.slow
def test_greater_amount_is_named_but_no_id(service, tenant, compare):
    def write(trace):
        is_large = trace.is_window and trace.number % 2
        attributes = {"cart.items": 400 + trace.number % 4 if is_large else 3, "order.id": 10**6 if is_large else 1}
        trace.root(trace.time(400 if is_large else 25), attributes=attributes)

    answer = compare(write)

    assert reasons(answer)[0].startswith("In the affected traces, cart.items of GET /page in web is typically 40")
    assert count_traces(service, tenant, answer["causes"][0]["evidence"][1]) == 40


@pytest.mark.slow
def test_failures_of_one_message_are_evidence(compare):
    def write(trace):
        root, is_stuck = trace.root(25), trace.is_window and trace.number == 3
        for start in range(30, 930 if is_stuck else 31, 30):
            trace.add("mailer", "process", CONSUMER, start, start + 5, root, error=is_stuck).status.message = "no name"

    assert 'fails again and again, 30 times in one trace, with "no name".' in compare(write)["summary"]


@pytest.mark.slow
@pytest.mark.parametrize(("step", "verdict"), [(2, "no_change"), (50, "likely")])
def test_missing_step_counts_only_if_it_took_time(compare, step, verdict):
    def write(trace):
        root = trace.root(100)
        if not (trace.is_window and trace.number % 2):
            trace.query(root, 1, 1 + step)

    assert compare(write)["verdict"] == verdict


@pytest.mark.slow
def test_fix_is_confirmed(service, tenant, compare):
    def write(trace):
        trace.root(50 if trace.is_window else 400, error=not trace.is_window and trace.number % 2)

    answer = compare(write, released="web")

    assert (answer["verdict"], answer["headline"]) == ("no_change", "Requests have improved")
    assert [line["text"] for line in answer["lines"] if line["type"] == "improvement"] == [
        "GET /page in web fails less often: in 0 % of its traces instead of 50 %.",
        "GET /page in web is faster: it takes on average 50 ms instead of 400 ms.",
    ]
    assert count_traces(service, tenant, answer["triggers"][0]) == 80


@pytest.mark.slow
@pytest.mark.parametrize(("period", "has_ended"), [(80, True), (40, False)])
def test_change_has_ended_unless_it_paused_as_long_before(compare, period, has_ended):
    answer = compare(lambda trace: trace.root(25, error=trace.is_window and trace.number % period < 22))

    assert ("The change has ended" in answer["summary"]) == has_ended


@pytest.mark.slow
def test_requests_that_fail_early_are_no_improvement_and_their_flag_can_be_opened(service, tenant, compare):
    def write(trace):
        root = trace.root(trace.time(400, 5), error=trace.is_window)
        flag = {"feature_flag.key": "offers", "feature_flag.result.variant": str(trace.is_window)}
        root.events.add(name="feature_flag.evaluation", attributes=key_values(flag))

    answer = compare(write)

    assert answer["improvements"] == []
    assert count_traces(service, tenant, answer["triggers"][0]) == 80


@pytest.mark.parametrize(
    ("message", "root_cause", "ending"),
    [
        ("could not load the order: " * 9 + "permission denied", "", ": permission denied"),
        ("connect:\n\t10.0.0.1:80: refused", "", "Failure: connect: *: refused"),
        ("duplicate key\n[parameters: ('alice',)]", "", "Failure: duplicate key"),
        ("cannot save", "java.io.IOException: disk full", "cannot save: java.io.IOException: disk full"),
    ],
)
def test_reason_ends_with_the_root_cause(message, root_cause, ending):
    assert write_reason("Failure", message, root_cause).endswith(ending)
