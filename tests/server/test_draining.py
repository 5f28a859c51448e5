import http.client
import json
import re
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlencode

import grpc
import pytest
from grpc_health.v1 import health_pb2, health_pb2_grpc

from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
BODY = request({"shop": [span()]}).SerializeToString()
# Success, or status codes after which OTLP exporters retry.
SAFE_CODES = (grpc.StatusCode.OK, grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.CANCELLED)


def send_half(server):
    """Send half of a request, and return the connection."""
    host, _, port = server.addresses["otlp_http"].partition(":")
    connection = socket.create_connection((host, int(port)))
    head = f"POST /v1/traces HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-protobuf\r\nContent-Length: {len(BODY)}"
    connection.sendall(head.encode() + b"\r\n\r\n" + BODY[: len(BODY) // 2])
    return connection


def read_response(connection):
    response = http.client.HTTPResponse(connection)
    response.begin()
    response.read()
    return response


def test_health_check_fails_first_and_running_requests_are_answered(tmp_path):
    with (
        running_server("up", tmp_path / "data") as server,
        send_half(server) as connection,
        grpc.insecure_channel(server.addresses["otlp_grpc"]) as channel,
    ):
        health = health_pb2_grpc.HealthStub(channel).Watch(health_pb2.HealthCheckRequest())
        assert next(health).status == health_pb2.HealthCheckResponse.SERVING
        server.process.terminate()
        assert next(health).status == health_pb2.HealthCheckResponse.NOT_SERVING
        health.cancel()  # the server would wait for it
        connection.sendall(BODY[len(BODY) // 2 :])
        response = read_response(connection)
        assert response.status in (200, 503)
        assert response.status == 200 or int(response.headers["Retry-After"]) > 0
        assert channel.unary_unary(EXPORT).future(BODY).code() in SAFE_CODES
        assert server.process.wait() == 0
        assert "Traceback" not in server.log


def test_incomplete_requests_are_answered_and_do_not_delay_the_shutdown(tmp_path):
    end = threading.Event()

    def send_nothing():
        end.wait()
        yield from ()

    with (
        running_server("up", tmp_path / "data") as server,
        send_half(server) as connection,
        grpc.insecure_channel(server.addresses["otlp_grpc"]) as channel,
    ):
        export = channel.stream_unary(EXPORT)
        call = export.future(send_nothing())
        # The server handles calls in order, so the first one has started when the second one is answered.
        assert export.future(iter((BODY,))).code() is grpc.StatusCode.OK
        assert server.stop() == 0
        response = read_response(connection)
        assert response.status == 503
        assert 1 <= int(response.headers["Retry-After"]) <= 100  # the shutdown timeout of 60 s with random variation
        assert (call.code(), call.details()) == (grpc.StatusCode.UNAVAILABLE, "the collector is stopping")
        end.set()
        assert "took too long" not in server.log
        assert "Traceback" not in server.log


def test_stop_ends_slow_queries_with_the_errors_of_their_apis(tmp_path):
    quantiles = " + ".join(["quantile_over_time(0.5, sin(vector(time()))[1500000s:1s])"] * 30)
    counts = " + ".join(f'count_over_time({{a="b"}}{"|unpack|json" * 8} [{seconds}s])' for seconds in range(1, 51))
    queries = {"/prometheus/api/v1/query": quantiles, "/loki/api/v1/query": counts}

    with running_server("up", tmp_path / "data") as server, ThreadPoolExecutor() as threads:
        requests = [
            threads.submit(server.get, f"{path}?{urlencode({'query': text})}") for path, text in queries.items()
        ]
        eventually(lambda: re.search(rb"^spanhouse_query_requests_running 2", server.get("/metrics")[1], re.MULTILINE))
        assert server.stop() == 0
        prometheus, loki = (request.result() for request in requests)

    message = "the service is stopping; try again"
    assert prometheus[0] == 503
    assert json.loads(prometheus[1]) == {"status": "error", "errorType": "unavailable", "error": message}
    assert loki == (503, message.encode())
    assert "Traceback" not in server.log
