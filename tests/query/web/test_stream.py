from __future__ import annotations

import http.client
import signal
from contextlib import ExitStack, closing

import anyio
import pytest
from spanhouse_query.web import stream as stream_module

from tests.query.web.events import events
from tests.support.clock import current_time
from tests.support.command import running_server
from tests.support.logs import logs_request, record, store_logs
from tests.support.polling import eventually
from tests.support.spans import request, span

PROTOBUF = {"Content-Type": "application/x-protobuf"}


def test_events_and_status_say_since_when_the_history_is_complete(service, tenant, monkeypatch):
    monkeypatch.setattr(service.store, "history_since", 86_400)
    (event,) = events(service.response("/api/v1/stream", {"lasting": "1ms"}, tenant=tenant).text)
    assert event["history_since"] == service.get("/api/v1/status")["store"]["history_since"] == "86400000000000"


@pytest.mark.slow
def test_first_event_has_arrival_of_newest_data(service, tenant):
    def read_events():
        return events(service.response("/api/v1/stream", {"lasting": "1ms"}, tenant=tenant).text)

    assert read_events() == [{"spans": None, "metrics": None, "logs": None, "first": None, "alerts": None}]

    service.feed([request({"web": [span("GET /")]})], tenant=tenant)
    newest = eventually(lambda: read_events()[0]["spans"])  # the arrival is cached for half a second

    assert newest == service.get("/api/v1/services", tenant=tenant)["meta"]["freshness"]

    service.feed([request({"cart": [span("GET /")]})], tenant=tenant, received_at=int(newest) + 10**9)
    eventually(lambda: read_events()[0]["spans"] != newest)
    assert read_events()[0]["first"] == newest


@pytest.mark.slow
def test_stream_reports_new_spans_and_ends_with_the_service(tmp_path):
    with running_server("up", tmp_path / "data", SPANHOUSE_ALERTING="false") as running, ExitStack() as stack:
        connection = stack.enter_context(closing(http.client.HTTPConnection(running.addresses["http"])))
        connection.request("GET", "/api/v1/stream", headers={"Accept-Encoding": "gzip"})
        stream = stack.enter_context(connection.getresponse())
        assert (stream.getheader("Content-Encoding"), stream.getheader("X-Accel-Buffering")) == (None, "no")
        (first,) = events("".join(stream.readline().decode() for _ in range(3)))
        assert first["spans"] is None

        running.post("/v1/traces", request({"web": [span("GET /")]}).SerializeToString(), PROTOBUF)
        (changed,) = events("".join(stream.readline().decode() for _ in range(3)))
        assert changed["spans"] is not None

        assert running.stop(signal.SIGTERM) == 0
        assert b"event" not in stream.read()  # the response ended regularly, without a broken connection
        assert "graceful" not in running.log


@pytest.mark.slow
def test_time_of_logs_changes_with_each_segment_whenever_it_arrived(service, tenant, monkeypatch):
    monkeypatch.setattr(stream_module, "_INTERVAL", 0.0)
    cache, times = stream_module.FreshnessCache(service.store), []
    assert anyio.run(cache.get, tenant)["logs"] is None

    for age in (0, 60):
        arrival = current_time() - age * 10**9
        store_logs(service.store, logs_request({"web": [record()]}), tenant=tenant, received_at=arrival)
        times += [int(anyio.run(cache.get, tenant)["logs"]) for _ in range(2)]

    assert times[0] == times[1] < times[2] == times[3]


@pytest.mark.slow
def test_store_is_read_only_after_inserts_if_these_are_known(service, tenant, monkeypatch):
    monkeypatch.setattr(stream_module, "_INTERVAL", 0.0)
    inserts = 0
    cache = stream_module.FreshnessCache(service.store, lambda: inserts)

    def read_arrival():
        return anyio.run(cache.get, tenant)["spans"]

    assert read_arrival() is None
    service.feed([request({"web": [span("GET /")]})], tenant=tenant)
    assert read_arrival() is None
    inserts += 1
    assert read_arrival() is not None
