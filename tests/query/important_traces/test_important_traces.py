"""Important traces are selected within limits, and stay readable when their spans and logs are deleted."""

import json
import time

import anyio
import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_alerting.commits.quotes import read_incident_examples
from spanhouse_query import QueryConfig
from spanhouse_query.important_traces import archiver, copying, selection
from spanhouse_query.important_traces.progress import Progress
from spanhouse_storage import StoreUnavailable
from starlette.testclient import TestClient

from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, key_values, request, span

MINUTE, HOUR, DAY = 60 * SECOND, 3600 * SECOND, 86_400 * SECOND
START = NOW // HOUR * HOUR - 3 * HOUR


@pytest.fixture(scope="module")
def keep(service):
    """Return a function that runs the archiver until it has no work."""
    job = archiver.Archiver(service.store, QueryConfig(), read_incident_examples)

    async def run():
        await job.step()
        while job._progress.pending:
            await job.step()

    return lambda: anyio.run(run)


def expire(service, tenant, before=START + DAY):
    store = service.store
    for table, column in {"spans_v2": "ts", "logs": "ts", "trace_index": "last"}.items():
        where = f"tenant = '{tenant}' AND toUnixTimestamp64Nano({column}) < {before}"
        store.command(f"ALTER TABLE {store.layout.local_table(table)} DELETE WHERE {where} SETTINGS mutations_sync = 2")


def listed(service, tenant, reason, /, **more):
    answer = service.get("/api/v1/important-traces", {"from": "now-30d", "reason": reason, **more}, tenant=tenant)
    return {bytes.fromhex(trace["trace_id"]) for trace in answer["traces"]}


def count_copies(service, tenant):
    sql = "SELECT count() AS n FROM important_%s WHERE tenant = {tenant:String}"
    return [service.store.rows(sql % name, {"tenant": tenant})[0]["n"] for name in ("spans", "logs")]


def pin(service, tenant, root, method="PUT"):
    client = TestClient(service.client.app, base_url="http://localhost", client=("127.0.0.1", 1))
    return client.request(
        method, f"/api/v1/traces/{root.trace_id.hex()}/pin", json={}, headers={"X-Scope-OrgID": tenant}
    )


@pytest.mark.slow
def test_every_way_to_open_a_trace_has_the_same_answer_after_it_expired(service, tenant, keep, monkeypatch):
    root = span("GET", kind=SERVER, start=START, duration=SECOND, error=True, attributes={"order": 7})
    call = span("call", parent=root, kind=CLIENT, start=START + 1)
    skewed = span("GET", parent=call, kind=SERVER, start=START + 40 * SECOND)
    ordinary = span("GET", kind=SERVER, start=START)
    service.feed([request({"web": [root, call, ordinary], "cart": [skewed]})], tenant=tenant)
    line = '{"msg": "a"}'
    logs = [record(text, at=START, span=owner) for text, owner in ((line, call), (line, call), ("b", ordinary))]
    store_logs(service.store, logs_request({"web": logs}), tenant=tenant)
    trace_id = root.trace_id.hex()
    own, of_span = f"/api/v1/traces/{trace_id}", {"span": call.span_id.hex()}
    requests = [
        *((own, parameters) for parameters in ({}, {"view": "columns"}, {"limit": 2}, of_span)),
        *((f"{own}/logs", parameters) for parameters in ({}, {"q": "a", "clocks": "corrected", **of_span})),
        *((f"/api/v1/traces/{short_id}", {}) for short_id in (trace_id[:10], trace_id[16:])),
        *((f"{api}/traces/{trace_id}", {}) for api in ("/api", "/api/v3", "/tempo/api/v2")),
        (f"/tempo/api/traces/{trace_id}", {"start": START // SECOND, "end": START // SECOND + 60}),
        (f"{own}/analysis", {}),
        ("/api/v1/traces/compare", {"trace": trace_id, "base": trace_id}),
    ]
    totals = [(f"/api/v1/{path}", {"from": START, "to": START + HOUR}) for path in ("traces", "logs")]

    def read(requests):
        return [service.get(*arguments, tenant=tenant) | {"meta": None} for arguments in requests]

    keep()
    answers, (traces, logs) = read(requests), read(totals)
    assert (sorted(trace["spans"] for trace in traces["traces"]), len(logs["logs"])) == ([1, 3], 3)
    expire(service, tenant)
    monkeypatch.setattr(service.store._backend, "inserter", "other")  # empties the cache

    assert read(requests) == answers
    assert [log["body"] for log in service.get(f"{own}/logs", tenant=tenant)["logs"]] == ["a", "a"]
    assert service.get(*totals[0], tenant=tenant)["traces"] == []
    assert service.response(f"/api/v1/traces/{ordinary.trace_id.hex()}", tenant=tenant).status_code == 404
    assert service.response(own, tenant="other").status_code == 404


@pytest.mark.slow
def test_partly_expired_trace_has_each_span_once_and_gets_late_data(service, tenant, keep):
    root = span("root", start=START - 2 * DAY)
    copied, late = span("copied", parent=root, start=START), span("late", parent=root, start=START + MINUTE)
    path = f"/api/v1/traces/{root.trace_id.hex()}"

    def read():
        logs = service.get(f"{path}/logs", tenant=tenant)["logs"]
        return service.get(path, {"view": "columns"}, tenant=tenant)["name"], [log["body"] for log in logs]

    def log(*spans):
        records = [record(own.name, at=own.start_time_unix_nano, span=own) for own in spans]
        store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    service.feed([request({"web": [root, copied]})], tenant=tenant)
    log(root, copied)
    assert pin(service, tenant, root).status_code == 200
    expire(service, tenant, before=START - DAY)
    service.feed([request({"web": [late]})], tenant=tenant)
    assert read() == (["root", "copied", "late"], ["root", "copied"])

    keep()
    log(late)
    keep()
    expire(service, tenant)
    assert read() == (["root", "copied", "late"],) * 2
    assert count_copies(service, tenant) == [3, 3]


@pytest.mark.slow
def test_copy_has_the_records_from_hours_after_the_spans(service, tenant, keep):
    root = span("root", start=START)

    def log(hours):
        records = [record(f"after {hours} h", at=START + hours * HOUR, span=root)]
        store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    service.feed([request({"web": [root]})], tenant=tenant)
    log(1)
    assert pin(service, tenant, root).status_code == 200
    assert count_copies(service, tenant) == [1, 1]
    log(2)
    keep()
    expire(service, tenant)

    logs = service.get(f"/api/v1/traces/{root.trace_id.hex()}/logs", tenant=tenant)["logs"]
    assert [log["body"] for log in logs] == ["after 1 h", "after 2 h"]


@pytest.mark.slow
def test_pin_extends_the_retention_and_lists_the_trace(service, tenant):
    root = span(start=START)
    assert pin(service, tenant, root).status_code == 404
    service.feed([request({"web": [root]})], tenant=tenant)
    before = service.get(f"/api/v1/traces/{root.trace_id.hex()}/retention", tenant=tenant)
    assert (before["reasons"], int(before["kept_until"])) == ([], START + 7 * DAY)

    for _ in range(2):
        after = pin(service, tenant, root).json()
        assert (after["reasons"], after["kept_until"]) == (["pinned"], None)
    assert count_copies(service, tenant) == [1, 0]
    assert listed(service, tenant, "pinned", service="web") == {root.trace_id}
    assert listed(service, tenant, "pinned", service="cart") == set()

    assert pin(service, tenant, root, "DELETE").json()["reasons"] == []
    assert listed(service, tenant, "pinned") == set()


def test_pin_from_a_clock_that_was_ahead_can_be_removed(service, tenant):
    root = span(start=START)
    service.feed([request({"web": [root]})], tenant=tenant)
    pin(service, tenant, root)
    service.store.command(
        f"INSERT INTO important_traces SELECT * REPLACE (changed + {DAY} AS changed) FROM important_traces "
        "WHERE tenant = {tenant:String}",
        {"tenant": tenant},
    )

    assert pin(service, tenant, root, "DELETE").json()["reasons"] == []


@pytest.mark.slow
def test_each_operation_keeps_few_traces_in_an_hour(service, tenant, keep):
    def send(minute, milliseconds):
        start = START + minute * MINUTE
        failed = [span("GET", start=start + number, error=True) for number in range(20)]
        slow = span("GET", start=start, duration=milliseconds * MILLISECOND)
        service.feed([request({"web": [*failed, slow]})], tenant=tenant)
        keep()
        return slow.trace_id

    first, _, outlier, of_next_hour = send(0, 100), send(1, 120), send(2, 900), send(60, 50)

    assert listed(service, tenant, "slow") == {first, outlier, of_next_hour}
    assert len(listed(service, tenant, "failed")) == 2 * selection.PER_SUBJECT


@pytest.mark.slow
def test_thousands_of_operations_stay_within_the_limit_of_the_tenant(service, tenant, keep):
    spans = [span(f"GET /{number}", start=START, duration=1 + number, error=True) for number in range(3000)]
    service.feed([request({"web": spans})], tenant=tenant)
    keep()
    assert len(listed(service, tenant, "failed", limit=1000)) == selection.TRACES_PER_HOUR
    assert listed(service, tenant, "slow", limit=1000) == {own.trace_id for own in spans[-selection.TRACES_PER_HOUR :]}


@pytest.mark.slow
def test_copy_of_a_huge_trace_stops_growing_until_it_is_pinned(service, tenant, keep):
    root = span(start=START, error=True)
    for spans in ([root, *(span(parent=root, start=START) for _ in range(5100))], [span(parent=root, start=START)]):
        service.feed([request({"web": spans})], tenant=tenant)
        keep()
    assert count_copies(service, tenant) == [5000, 0]
    assert service.get(f"/api/v1/traces/{root.trace_id.hex()}/retention", tenant=tenant)["truncated"]

    assert not pin(service, tenant, root).json()["truncated"]
    expire(service, tenant)
    assert service.response(f"/api/v1/traces/{root.trace_id.hex()}", tenant=tenant).text.count('"spanId"') == 5102


@pytest.mark.slow
def test_examples_of_errors_and_incidents_are_kept(service, tenant, keep):
    thrown, logged, example, baseline = (span(start=START) for _ in range(4))
    thrown.events.append(Span.Event(name="exception", attributes=key_values({"exception.type": "KeyError"})))
    service.feed([request({"web": [thrown, logged, example, baseline]})], tenant=tenant)
    exception = record("failed", at=START, span=logged, attributes={"exception.type": "OSError"})
    store_logs(service.store, logs_request({"web": [exception]}), tenant=tenant)
    cause = {"traces": [example.trace_id.hex()], "evidence": [{"baseline_examples": [baseline.trace_id.hex()]}]}
    service.store.command(
        "INSERT INTO alert_changes (tenant, kind, body, at) "
        "SELECT {tenant:String}, 'incident', {body:String}, {at:Int64}",
        {"tenant": tenant, "body": json.dumps({"cause": cause}), "at": time.time_ns() // MILLISECOND},
    )
    keep()
    assert listed(service, tenant, "error") == {thrown.trace_id, logged.trace_id}
    assert listed(service, tenant, "incident") == {example.trace_id, baseline.trace_id}


@pytest.mark.slow
def test_frequent_error_names_its_kept_examples(service, tenant, keep):
    def send(start, kind):
        spans = [span(start=start + number) for number in range(selection.PER_SUBJECT)]
        for own in spans:
            own.events.add(name="exception", attributes=key_values({"exception.type": kind}))
        service.feed([request({"web": spans})], tenant=tenant)
        keep()
        return [own.trace_id.hex() for own in reversed(spans)]

    kept, _, latest = send(START, "KeyError"), send(START + MINUTE, "OSError"), send(START + 9 * MINUTE, "KeyError")
    since = {"from": START + 5 * MINUTE}
    (group,) = service.get("/api/v1/errors", since, tenant=tenant)["groups"]

    answer = service.get(f"/api/v1/errors/{group['id']}", since, tenant=tenant)

    assert (answer["group"]["traces"], answer["kept_traces"]) == (latest, kept)


@pytest.mark.slow
def test_interrupted_steps_are_completed_without_duplicates(service, tenant, keep, monkeypatch):
    async def fail(*_):
        raise StoreUnavailable("interrupted")

    keep()
    root = span(start=START + 2 * HOUR, error=True)
    service.feed([request({"web": [root]})], tenant=tenant)
    store_logs(service.store, logs_request({"web": [record(at=START + 2 * HOUR, span=root)]}), tenant=tenant)
    for owner, name in ((copying, "_copy"), (Progress, "record")):
        with monkeypatch.context() as patch:
            patch.setattr(owner, name, fail)
            with pytest.raises(StoreUnavailable):
                keep()
    anyio.run(archiver.Archiver(service.store, QueryConfig(), read_incident_examples).step)
    assert count_copies(service, tenant) == [1, 1]
