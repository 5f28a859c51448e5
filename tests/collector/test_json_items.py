"""Requests with too many items are refused before they are parsed."""

import json

import pytest
from google.protobuf.json_format import MessageToJson
from spanhouse_collector.errors import PayloadTooLarge
from spanhouse_collector.signals import LOGS, METRICS, TRACES, Repairs
from spanhouse_collector.transports import json_items
from spanhouse_collector.transports.otlp_json import request_from_json

from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import request, span


@pytest.mark.parametrize("chunk_bytes", [1, 2, 3, 7, 1000])
@pytest.mark.parametrize("indent", [None, 1])
def test_only_elements_of_arrays_at_the_depth_count(monkeypatch, chunk_bytes, indent):
    monkeypatch.setattr(json_items, "_CHUNK_BYTES", chunk_bytes)
    items = ['],[,"', "\\", '\\",', "", 1, [[1, 2], []], {"a": [1, 2]}, {}]
    body = json.dumps({"empty": {}, "labels": {"a,": ":", "b": {}}, "first": items, "second": items}, indent=indent)
    json_items.check_item_count(body.encode(), 2, 16, "lines")
    with pytest.raises(PayloadTooLarge, match="more than 15 lines"):
        json_items.check_item_count(body.encode(), 2, 15, "lines")


@pytest.mark.parametrize(
    ("signal", "message"),
    [
        (TRACES, request({"web": [span("GET", attributes={"a": "b"})] * 3})),
        (LOGS, logs_request({"web": [record("line", attributes={"a": "b"})] * 3})),
        (METRICS, metrics_request({"web": [gauge("size", *[number(1, {"a": "b"})] * 3)]})),
    ],
)
def test_otlp_items_are_counted_before_parsing(signal, message):
    body = MessageToJson(message).encode()
    assert request_from_json(signal, body, Repairs(), max_items=3)
    with pytest.raises(PayloadTooLarge, match="max_items"):
        request_from_json(signal, body[:-1], Repairs(), max_items=2)


def test_array_in_a_resource_does_not_make_a_full_request_too_large():
    message = metrics_request({"web": [gauge("size", *[number(1)] * 8)]})
    arguments = message.resource_metrics[0].resource.attributes.add(key="process.command_args")
    arguments.value.array_value.values.add(string_value="web.py")
    assert request_from_json(METRICS, MessageToJson(message).encode(), Repairs(), max_items=8)
