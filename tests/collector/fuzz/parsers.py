"""All parsers of untrusted bytes. They either succeed or raise RequestError.

`python -m tests.collector.fuzz.parsers -max_total_time=300` fuzzes them with atheris, guided by code coverage. This
needs `pip install atheris`, which has wheels for Linux on x86-64 only. `test_parsers.py` does it with hypothesis.
"""

import sys
from importlib import import_module

from spanhouse_collector import CollectorConfig
from spanhouse_collector.errors import RequestError
from spanhouse_collector.exporter.canonical import canonicalize_request
from spanhouse_collector.signals import LOGS, METRICS, TRACES, Arrival, Repairs
from spanhouse_collector.transports.decompression import decompress
from spanhouse_collector.transports.log_shippers.batch import LogBatch
from spanhouse_collector.transports.log_shippers.formats import convert_body
from spanhouse_collector.transports.log_shippers.loki_push import LokiPush
from spanhouse_collector.transports.otlp_json import request_from_json
from spanhouse_collector.validation.request import validate_request
from spanhouse_collector.validation.splitting import split_request
from spanhouse_storage.ingest.frame import DamagedRange, encode_frame, scan

from tests.collector.traces import canonicalize_traces, traces_from_json, validate_traces

_MODULES = (
    "exporter.canonical",
    "signals.points",
    "signals.spans",
    "transports.decompression",
    "transports.json_message_encoder",
    "transports.json_parser",
    "transports.json_value_encoders",
    *(f"transports.log_shippers.{name}" for name in ("batch", "formats", "lines", "loki_push", "times")),
    "transports.otlp_json",
    "validation.message_count",
    "validation.repair",
    "validation.request",
    "validation.splitting",
)
MAX_ITEMS = 1000
NOW = 1_700_000_000_000_000_000
MAX_BODY = 1 << 20


def validate_metrics(body):
    return validate_request(METRICS, body, MAX_ITEMS, Arrival(NOW)).total


def read_traces(data):
    result = validate_traces(data, MAX_ITEMS)
    assert 0 <= result.rejected <= result.items <= MAX_ITEMS
    canonical_body = canonicalize_traces(data)
    assert validate_traces(canonical_body, MAX_ITEMS) == result
    assert canonicalize_traces(canonical_body) == canonical_body


def read_metrics(data):
    result = validate_metrics(data)
    assert 0 <= result.rejected <= result.items <= MAX_ITEMS
    canonical_body = canonicalize_request(METRICS, data)
    assert validate_metrics(canonical_body) == result
    assert canonicalize_request(METRICS, canonical_body) == canonical_body


def split_traces(data):
    list(split_request(TRACES, data, 20))


def split_metrics(data):
    list(split_request(METRICS, data, 20))


def read_traces_json(data):
    body = traces_from_json(data)
    assert validate_traces(canonicalize_traces(body), MAX_ITEMS) == validate_traces(body, MAX_ITEMS)


def read_metrics_json(data):
    body = request_from_json(METRICS, data, Repairs())
    assert validate_metrics(canonicalize_request(METRICS, body)) == validate_metrics(body)


def create_batch():
    return LogBatch(CollectorConfig(max_items=MAX_ITEMS, max_body=MAX_BODY), Repairs())


def check_records(request):
    """Check that converted lines are valid protobuf, which needs no repair."""
    LOGS.request_type.FromString(request)
    assert validate_request(LOGS, request, MAX_ITEMS, Arrival(NOW)).total.repairs == 0


def read_lines(data):
    check_records(convert_body(data, "text/x-log", data[:50].decode(errors="replace"), create_batch()))
    for media_type in ("text/plain", "application/json"):
        validate_request(LOGS, convert_body(data, media_type, "", create_batch()), MAX_ITEMS, Arrival(NOW))


def read_loki_protobuf(data):
    batch = create_batch()
    LokiPush(batch).read_protobuf(data)
    check_records(batch.encode())


def read_loki_json(data):
    batch = create_batch()
    LokiPush(batch).read_json(data)
    check_records(batch.encode())


def read_gzip(data):
    assert len(decompress(data, "gzip", MAX_BODY)) <= MAX_BODY


def read_zstd(data):
    assert len(decompress(data, "zstd", MAX_BODY)) <= MAX_BODY


def read_segment(data):
    """Scan random bytes after a valid frame. The parts cover all bytes in order."""
    valid_frame = encode_frame("acme", 1, b"body", items=1)
    first, *parts = scan(memoryview(valid_frame + data))
    assert not isinstance(first, DamagedRange)
    assert (first.start, first.end, first.tenant) == (0, len(valid_frame), "acme")
    position = first.end
    for part in parts:
        assert part.start == position < part.end
        position = part.end
    assert position == len(valid_frame) + len(data)


PARSERS = (
    read_traces,
    split_traces,
    read_traces_json,
    read_gzip,
    read_zstd,
    read_segment,
    read_metrics,
    split_metrics,
    read_metrics_json,
    read_lines,
    read_loki_protobuf,
    read_loki_json,
)


def parse(data):
    """Parse data. The first byte selects the parser."""
    parser = PARSERS[data[0] % len(PARSERS)] if data else PARSERS[0]
    try:
        parser(data[1:])
    except RequestError:
        return


def main():
    """Fuzz with the command line options of libFuzzer."""
    atheris = import_module("atheris")
    for name in (
        *(f"spanhouse_collector.{name}" for name in _MODULES),
        "spanhouse_runtime.varint",
        "spanhouse_storage.ingest.frame",
    ):
        module = sys.modules[name]
        for value in list(vars(module).values()):
            if callable(value) and getattr(value, "__module__", "") == module.__name__ and hasattr(value, "__code__"):
                value.__code__ = atheris.patch_code(value.__code__, trace_dataflow=True)
    atheris.Setup(sys.argv, parse)
    atheris.Fuzz()


if __name__ == "__main__":
    main()
