"""Old data is stored at its time, refused or archived, and never counts as new."""

import time
from types import SimpleNamespace

import pytest
from spanhouse_collector.signals import LOGS, TRACES
from spanhouse_runtime.units import DAY_NS

from tests.collector.traces import write_segment
from tests.support.command import http_request, running_server
from tests.support.logs import logs_request, logs_segment, record
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SERVER, request, span

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    retention = "--retention-spans=200d", "--retention-logs=200d"
    with running_server("up", tmp_path_factory.mktemp("data"), *retention) as server:
        yield server


def days_ago(days):
    return time.time_ns() - int(days * DAY_NS)


def send(server, signal, export, tenant):
    """Return the partial success of a request."""
    headers = {"content-type": "application/x-protobuf", "x-scope-orgid": tenant}
    _, answer = server.post(signal.http_path, export.SerializeToString(), headers)
    return signal.response_type.FromString(answer).partial_success


def read_starts(server, tenant, item):
    """Return the starts of all spans in the trace of a span."""
    trace = server.get_json(f"/api/v1/traces/{item.trace_id.hex()}", tenant)
    scopes = [scope for resource in trace["resourceSpans"] for scope in resource["scopeSpans"]]
    return sorted(int(stored["startTimeUnixNano"]) for scope in scopes for stored in scope["spans"])


def count_requests(server, tenant, start):
    services = server.get_json("/api/v1/services", tenant, from_=start, to="now+1m")["services"]
    return {service["service"]: (service["requests"], service["errors"]) for service in services}


def test_archived_trace_opens_by_its_id_and_counts_nowhere(server):
    root = span(kind=SERVER, start=days_ago(900), error=True)
    call = span(kind=CLIENT, parent=root, start=days_ago(900), attributes={"db.system.name": "redis"})
    fresh = span(kind=SERVER, start=days_ago(0))
    old_spans = request({"shop": [root, call], "former": [span(kind=SERVER, start=days_ago(201))]})
    answer = send(server, TRACES, old_spans, "archive")
    server.export(request({"shop": [fresh]}), "archive")

    assert answer.rejected_spans == 0
    assert answer.error_message == "spans archived: 3 older than retention_spans open only by trace id"
    assert eventually(lambda: count_requests(server, "archive", "now-1h")) == {"shop": (1, 0)}
    assert read_starts(server, "archive", root) == [root.start_time_unix_nano, call.start_time_unix_nano]
    traces = server.get_json("/api/v1/traces", "archive", to="now+1m")["traces"]
    assert [trace["trace_id"] for trace in traces] == [fresh.trace_id.hex()]


def test_span_beyond_a_short_retention_is_archived_and_a_later_import_is_found(tmp_path):
    def create_trace(days):
        root = span(kind=SERVER, start=days_ago(days))
        attributes = {"db.system.name": "redis", "db.query.text": "GET cart"}
        return [root, span(kind=CLIENT, parent=root, start=root.start_time_unix_nano, attributes=attributes)]

    with running_server("up", tmp_path, "--retention-spans=30d") as server:
        server.export(request({"shop": create_trace(10)}))
        eventually(lambda: count_requests(server, "default", "now-11d"))
        assert server.stop() == 0
    with running_server("up", tmp_path, "--retention-spans=7d") as server:
        archived = create_trace(15)
        assert send(server, TRACES, request({"shop": archived}), "default").rejected_spans == 0
        assert len(read_starts(server, "default", archived[0])) == 2
        assert count_requests(server, "default", "now-29d") == {"shop": (1, 0)}
        assert server.stop() == 0
    with running_server("up", tmp_path, "--retention-spans=30d") as server:
        server.export(request({"shop": [item for days in (20.1, 20.2, 20.3, 20.52) for item in create_trace(days)]}))
        imported, expired = {"from_": "now-492h", "to": "now-20d"}, {"from_": "now-11d", "to": "now-9d"}
        eventually(
            lambda: [edge["calls"] for edge in server.get_json("/api/v1/service-map", **imported)["edges"]] == [3, 3]
        )
        search = server.get_json("/api/v1/traces", **imported)
        statements = server.get_json("/api/v1/statements", database="redis", **imported)["statements"]
        explanation = server.get_json("/api/v1/explain", service="shop", **imported)
        (expiry,) = server.get_json("/api/v1/traces", **expired)["meta"]["warnings"]

    assert (search["total"], search["meta"]["kept_from"]) == (3, None)
    assert "may be incomplete" in search["meta"]["warnings"][0]
    assert [row["calls"] for row in statements] == [3]
    assert (explanation["baseline"]["traces"], explanation["window"]["traces"]) == (1, 3)
    assert "have expired (retention_spans)" in expiry


def test_archived_trace_can_be_pinned(server):
    root = span(start=days_ago(900))
    send(server, TRACES, request({"shop": [root]}), "pin")
    path = f"/api/v1/traces/{root.trace_id.hex()}"
    assert int(server.get_json(f"{path}/retention", "pin")["kept_until"]) > days_ago(-199)

    headers = {"content-type": "application/json", "x-scope-orgid": "pin"}
    assert http_request(server.addresses["http"], "PUT", f"{path}/pin", headers=headers)[0] == 200
    assert server.get_json(f"{path}/retention", "pin")["kept_until"] is None
    assert read_starts(server, "pin", root) == [root.start_time_unix_nano]


def test_new_trace_shows_its_archived_span(server):
    root = span(kind=SERVER, start=days_ago(0))
    child = span(parent=root, start=days_ago(900))
    send(server, TRACES, request({"web": [root], "device": [child]}), "mixed")

    assert read_starts(server, "mixed", root) == [child.start_time_unix_nano, root.start_time_unix_nano]


def test_data_within_its_retention_is_stored_at_its_time(server):
    times = [days_ago(days) for days in range(31, 190)]
    server.export(request({"shop": [span(kind=SERVER, start=at) for at in times]}), "import")
    server.export(logs_request({"shop": [record(at=at) for at in times]}), "import")

    assert eventually(lambda: count_requests(server, "import", "now-195d")) == {"shop": (len(times), 0)}
    assert count_requests(server, "import", "now-1d") == {}
    logs = eventually(lambda: server.get_json("/api/v1/logs", "import", from_="now-195d", limit=500)["logs"])
    assert [int(log["time"]) for log in logs] == times


def test_old_log_record_is_refused_and_one_of_a_reset_clock_is_not(server):
    export = logs_request({"web": [record("old", at=days_ago(900)), record("reset", at=946_684_900 * 10**9)]})

    assert send(server, LOGS, export, "logs").rejected_log_records == 1
    logs = eventually(lambda: server.get_json("/api/v1/logs", "logs", to="now+1m")["logs"])
    assert [log["body"] for log in logs] == ["reset"]


def test_old_record_that_an_earlier_release_has_acknowledged_is_stored_at_its_arrival(tmp_path):
    sent_time = days_ago(40)
    content = logs_segment([logs_request({"shop": [record("late", at=sent_time)]})])
    write_segment(SimpleNamespace(log=tmp_path / "log"), content, signal="logs")
    with running_server("up", tmp_path) as server:
        (stored,) = eventually(lambda: server.get_json("/api/v1/logs")["logs"])

    assert (stored["body"], int(stored["reported_time"])) == ("late", sent_time)


def test_old_span_with_invalid_ids_is_only_rejected(server):
    invalid = span(start=days_ago(900))
    invalid.trace_id = b""

    answer = send(server, TRACES, request({"shop": [invalid]}), "invalid")

    assert answer.rejected_spans == 1
    assert "archived" not in answer.error_message
