"""Prometheus remote write, from the request to the results of queries."""

import math
import secrets
import struct

import cramjam
import pytest
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.remote_write.exemplars import WaitingExemplars
from spanhouse_runtime.varint import encode_field, encode_varint

from benchmarks.workloads.remote_write import HEADERS, compress, encode_label, encode_series
from tests.support.clock import NOW
from tests.support.command import running_server
from tests.support.polling import eventually

pytestmark = pytest.mark.slow

PATH = "/v1/prometheus/write"
API = "/prometheus/api/v1"
START = (NOW // 10**9 - 60) * 1000
SAMPLES = [(START, 1)]
UP = encode_series({"__name__": "up", "job": "node"}, SAMPLES)
BAD = {"__name__": "bad"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    limits = ("--max-body=4MiB", "--max-items=1000", "--tenant-rates=limited=1points/s")
    with running_server("up", tmp_path_factory.mktemp("write") / "data", "--no-self-tracing", *limits) as server:
        yield server


@pytest.fixture
def tenant():
    return secrets.token_hex(8)


def write(server, tenant, *series):
    status, body = server.post(PATH, compress(*series), {**HEADERS, "X-Scope-OrgID": tenant})
    return status, body.decode()


def query(server, tenant, expression, at=START):
    return server.get_json(f"{API}/query", tenant, query=expression, time=at / 1000)["data"]["result"]


def test_values_and_staleness_survive_retries_and_any_order(server, tenant):
    values = [0.1, math.nan, math.inf, -math.inf, None, 0.0]
    samples = [(START + index * 1000, value) for index, value in enumerate(values)]
    for part in (samples[3:], samples[3:], samples[::-1]):
        assert write(server, tenant, encode_series({"__name__": "level"}, part)) == (204, "")
    eventually(lambda: query(server, tenant, "level"))

    results = [[series["value"][1] for series in query(server, tenant, "level", at)] for at, _ in samples]
    assert results == [["0.1"], ["NaN"], ["+Inf"], ["-Inf"], [], ["0"]]
    assert query(server, tenant, "count_over_time(level[1m])", START + 9000)[0]["value"][1] == "5"


def test_invalid_samples_are_reported_and_the_others_stored(server, tenant):
    invalid = [
        (encode_series({"job": "node"}, SAMPLES), "1 samples without the label __name__"),
        (encode_series(BAD, SAMPLES, encode_label(b"a", b"1") * 2), "repeated label name (metric 'bad')"),
        (encode_series(BAD, SAMPLES, encode_label(b"a", b"\xff")), "not UTF-8"),
        (encode_series({**BAD, "": "a"}, SAMPLES), "empty label name"),
        (encode_series({**BAD, "a": "x" * ((2 << 20) + 1)}, SAMPLES), "more than 2097152 bytes"),
        (encode_series(BAD | {f"label{index}": "x" for index in range(1024)}, SAMPLES), "more than 1024 labels"),
        (encode_series(BAD, [], encode_field(0x22, b"")), "set send_native_histograms to false"),
        *((encode_series(BAD, [(at, 1)]), "older than 30 days") for at in (-1, START - 31 * 86_400_000, 2**62)),
    ]
    for series, reason in invalid:
        status, text = write(server, tenant, series)
        assert (status, reason in text) == (400, True), text

    status, text = write(server, tenant, *(series for series, _ in invalid), UP)

    assert (status, text.partition(";")[0]) == (400, "accepted 1 samples")
    stored = eventually(lambda: query(server, tenant, '{__name__=~".+"}'))
    assert [series["metric"]["__name__"] for series in stored] == ["up"]
    assert f'points_rejected_total{{tenant="{tenant}"}} {2.0 * len(invalid)}' in server.get("/metrics")[1].decode()


@pytest.mark.parametrize(
    ("body", "headers", "status", "text"),
    [
        (compress(), {}, 204, ""),
        (compress(UP), {"Content-Type": "application/x-protobuf;proto=prometheus.WriteRequest"}, 204, ""),
        (compress(), {"Content-Type": "application/x-protobuf;proto=io.prometheus.write.v2.Request"}, 415, "1.0"),
        (compress(encode_field(0x2A, b"")), {}, 400, "remote write 2.0"),
        (compress(UP), {"Content-Type": "text/plain"}, 415, "allowed: application/x-protobuf"),
        (compress(UP), {"Content-Encoding": "zstd"}, 415, "allowed: snappy"),
        (b"", {}, 400, "block format"),
        (compress(UP)[:-1], {}, 400, "block format"),
        (bytes(cramjam.snappy.compress(UP)), {}, 400, "block format"),
        (compress(UP[:-1]), {}, 400, "not a protobuf"),
        (compress(encode_field(0x0A, b"\xff")), {}, 400, "not a protobuf"),
        (encode_varint(5 << 20), {}, 413, "after decompression"),
        (compress(encode_series({}, []) * 1001), {}, 413, "max_items"),
        (compress(encode_series({**BAD, "a": "x" * 8000}, SAMPLES * 900)), {}, 413, "labels of each sample"),
    ],
    ids=lambda value: "body" if isinstance(value, bytes) else None,
)
def test_response_names_the_problem_of_a_request(server, body, headers, status, text):
    response = server.post(PATH, body, HEADERS | headers)
    assert response[0] == status
    assert text in response[1].decode()


def encode_exemplar(at, **labels):
    fields = b"".join(encode_label(name.encode(), value.encode()) for name, value in labels.items())
    return encode_field(0x1A, fields + b"\x11" + struct.pack("<d", 0.25) + b"\x18" + encode_varint(at))


def test_exemplars_are_stored_with_the_next_sample_of_their_series(server, tenant):
    fast, slow = ({"__name__": "wait_bucket", "le": bound} for bound in ("1", "+Inf"))
    ids = {"trace_id": "ab" * 16, "span_id": "cd" * 8}
    series = [
        encode_series(fast, [(START + 9000, 2), (START, 1)]),
        encode_series(slow, SAMPLES, encode_exemplar(START + 1, traceID="ef" * 16, span_id="text")),
        encode_series(fast, [], encode_exemplar(START - 500, **ids) + encode_exemplar(START + 8000, **ids)),
    ]
    assert write(server, tenant, *series) == (204, "")

    parameters = {"query": "wait_bucket", "end": START // 1000 + 1}
    result = eventually(lambda: server.get_json(f"{API}/query_exemplars", tenant, **parameters)["data"])
    labels = {"traceID": "ef" * 16, "trace_id": "ef" * 16, "span_id": "text"}
    assert {entry["seriesLabels"]["le"]: entry["exemplars"] for entry in result} == {
        "1": [{"labels": ids, "value": "0.25", "timestamp": (START - 500) / 1000}],
        "+Inf": [{"labels": labels, "value": "0.25", "timestamp": (START + 1) / 1000}],
    }


@pytest.mark.parametrize("is_last", [False, True])
def test_exemplar_in_a_request_of_its_own_waits_for_the_next_sample(server, tenant, is_last):
    labels, ids = {"__name__": "wait_bucket", "le": "1"}, {"trace_id": "ab" * 16}
    next_sample = encode_series(labels, [(START + 15_000, None if is_last else 2)])
    write(server, tenant, encode_series(labels, [(START, 1)]))
    write(server, tenant, encode_series(labels, [], encode_exemplar(START - 500, **ids)))
    write(server, f"other-{tenant}", encode_series(labels, [(START + 1, 1)]))
    write(server, tenant, next_sample)

    parameters = {"query": "wait_bucket", "end": START // 1000 + 60}
    (series,) = eventually(lambda: server.get_json(f"{API}/query_exemplars", tenant, **parameters)["data"])
    assert series["exemplars"] == [{"labels": ids, "value": "0.25", "timestamp": (START - 500) / 1000}]


def test_waiting_exemplar_stays_for_a_retry_and_needs_limited_memory():
    waiting, repairs, metric = WaitingExemplars(), Repairs(), ("shop", b"wait_bucket")
    waiting.add(metric, b"le", b"exemplar", repairs)
    assert [len(waiting.take(metric, {b"le": [(time, 0)]})) for time in (15, 15, 30)] == [1, 1, 0]
    assert (metric in waiting, repairs.count) == (False, 0)

    waiting.add(other := ("mail", b"wait_bucket"), b"le", b"exemplar", repairs)
    series = {bytes([number]) * 2**20: [(15, 0)] for number in range(40)}
    for attributes in series:
        waiting.add(metric, attributes, b"exemplar", repairs)
    assert 0 < repairs.count == len(series) - len(waiting.take(metric, series))
    assert (other in waiting, "wait_bucket" in repairs.example) == (True, False)


def test_unusable_exemplars_are_counted_and_fail_no_request(server, tenant):
    invalid = encode_field(0x1A, b"\xff") + encode_exemplar(2**62) + encode_exemplar(START, text="x" * 5000)
    assert write(server, tenant, encode_series(BAD, [], encode_exemplar(2**62))) == (204, "")
    assert write(server, tenant, encode_series(BAD, SAMPLES, invalid)) == (204, "")

    eventually(lambda: query(server, tenant, "bad"))
    assert f'values_changed_total{{tenant="{tenant}"}} 4.0' in server.get("/metrics")[1].decode()
    assert eventually(lambda: server.log.count("remote write left out an invalid exemplar")) == 1


def test_rate_limit_has_a_status_that_prometheus_retries(server):
    assert write(server, "limited", UP * 1000)[0] == 204
    assert write(server, "limited", UP)[0] == 503


def test_metadata_describes_later_samples_of_its_tenant(server, tenant):
    metadata = encode_field(0x1A, b"\x08\x03" + encode_field(0x12, b"wait_seconds") + encode_field(0x22, b"Waiting."))
    assert write(server, tenant, metadata) == (204, "")

    for name, text in ((tenant, "Waiting."), (f"other-{tenant}", "")):
        write(server, name, encode_series({"__name__": "wait_seconds_sum"}, SAMPLES))
        described = eventually(
            lambda name=name: server.get_json(f"{API}/metadata", name)["data"].get("wait_seconds_sum")
        )
        assert described == [{"type": "counter", "unit": "", "help": text}]


def test_labels_create_no_service_or_host(server, tenant):
    labels = {
        "__name__": "target_info",
        "job": "cart",
        "service_name": "cart",
        "host_name": "a",
        "service_version": "1",
    }
    write(server, tenant, encode_series(labels, SAMPLES))
    eventually(lambda: query(server, tenant, "target_info"))

    assert server.get_json("/api/v1/services", tenant)["services"] == []
    assert server.get_json("/api/v1/service-map", tenant)["nodes"] == []
    assert server.get_json("/api/v1/nodes", tenant)["nodes"] == []
