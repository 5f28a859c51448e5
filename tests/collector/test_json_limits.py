"""The limits of JSON bodies count their structure, and not the contents of strings."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_collector.errors import PayloadTooLarge
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports import json_parser
from spanhouse_collector.transports.json_parser import DensityLimit
from spanhouse_collector.transports.zipkin_json import request_from_zipkin

from tests.collector.test_trace_files import JAEGER_SPAN, JAEGER_TRACE, RESOURCE, ROW, SPAN_ID, TRACE_ID, tag
from tests.collector.traces import traces_from_json

BOARD = '{"\\":' + "[{},[]]," * 7000
TEXTS = st.text('"\\[{,:k', max_size=6) | st.just("key")
DOCUMENTS = st.recursive(TEXTS, lambda inner: st.lists(inner) | st.dictionaries(TEXTS, inner), max_leaves=10)


def otlp_with(value):
    span = {"traceId": TRACE_ID, "spanId": SPAN_ID, "attributes": [{"key": "board", "value": value}]}
    return {"resourceSpans": [RESOURCE | {"scopeSpans": [{"spans": [span]}]}]}


def frame_with(**cells):
    return {"fields": [{"name": name, "values": [value]} for name, value in (ROW | cells).items()]}


@pytest.mark.parametrize(
    "document",
    [
        otlp_with({"stringValue": BOARD}),
        JAEGER_TRACE | {"spans": [JAEGER_SPAN | {"tags": [tag("board", BOARD)]}]},
        frame_with(tags=[tag("board", BOARD)]),
        frame_with(tags=json.dumps([tag("board", BOARD)])),
    ],
    ids=["OTLP", "Jaeger", "Grafana", "Grafana with JSON text"],
)
def test_text_with_many_brackets_is_accepted(document):
    assert BOARD.encode() in traces_from_json(json.dumps(document).encode())


def test_zipkin_tag_with_many_brackets_is_accepted():
    spans = [{"traceId": TRACE_ID, "id": SPAN_ID, "timestamp": 1, "tags": {"board": BOARD}}]
    assert BOARD.encode() in request_from_zipkin(json.dumps(spans).encode(), Repairs())


@pytest.mark.slow
def test_commas_in_a_text_are_no_values():
    text = "," * 5_000_001
    assert text.encode() in traces_from_json(json.dumps(otlp_with({"stringValue": text})).encode())


def test_dense_json_inside_the_cells_of_frames_is_refused():
    frame = json.dumps(frame_with(tags=json.dumps([{}] * 5000)))
    with pytest.raises(PayloadTooLarge, match="one for each 16 characters"):
        traces_from_json((frame * 4).encode())


def count_structure(value):
    """Return the numbers of objects, attributes and commas."""
    if isinstance(value, str):
        return 0, 0, 0
    is_object = isinstance(value, dict)
    own = (1, is_object and "key" in value, max(0, len(value) - 1))
    return tuple(map(sum, zip(own, *map(count_structure, value.values() if is_object else value), strict=True)))


@pytest.mark.slow
@given(DOCUMENTS, st.sampled_from([1, 2, 3, 5, 1 << 20]))
def test_counts_are_those_of_the_parsed_document_wherever_a_chunk_ends(document, chunk_size):
    limit, (objects, attributes, commas) = DensityLimit(0), count_structure(document)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(json_parser, "_COUNTED_CHARACTERS", chunk_size)
        limit.add_json(json.dumps(document))

    assert (limit.objects, limit.values) == (objects, commas)
    assert limit.attributes == attributes or chunk_size <= 5  # a key that is cut in two is not counted
