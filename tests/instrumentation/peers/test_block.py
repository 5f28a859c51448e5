import json
from base64 import b64encode
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_instrumentation.peers import Hop
from spanhouse_instrumentation.peers.block import MAX_BLOCK_BYTES, Block, decode

VECTORS = json.loads(
    (Path(__file__).parents[3] / "docs/reference/peer-context-vectors.json").read_text(encoding="utf-8")
)
BAGGAGE = ",".join(f"key-{number}=value-{number}" for number in range(100))


def parametrize_vectors(kind):
    return pytest.mark.parametrize("vector", [pytest.param(vector, id=vector["name"]) for vector in VECTORS[kind]])


def create_block(fields):
    fields = dict(fields)
    ids = {name: int(fields.pop(name), 16) for name in ("trace_id", "span_id")}
    times = {name: int(fields.pop(name)) for name in ("sent_ns", "first_sent_ns") if name in fields}
    names = {name: fields.pop(name) for name in ("message_id", "peer") if name in fields}
    return Block(hop=Hop(number=fields.pop("hop", 0), **names, **times), **ids, **fields)


@parametrize_vectors("both")
def test_encoding_follows_specification(vector):
    assert vector["hex"] == create_block(vector["block"]).encode().hex()


@parametrize_vectors("both")
def test_decoding_follows_specification(vector):
    data = bytes.fromhex(vector["hex"])
    assert (create_block(vector["block"]), len(data)) == decode(data + b"payload")
    assert vector["text"] == b64encode(data).decode().rstrip("=")


@parametrize_vectors("read")
def test_unknown_fields_are_ignored(vector):
    data = bytes.fromhex(vector["hex"])
    assert (create_block(vector["block"]), len(data)) == decode(data + b"payload")


@parametrize_vectors("none")
def test_invalid_data_is_not_a_block(vector):
    assert decode(bytes.fromhex(vector["hex"])) is None


NUMBERS = st.integers(0, (1 << 64) - 1)
NAMES = st.text(st.characters(exclude_categories=["Cs"]), max_size=32)


@pytest.mark.slow
@given(
    st.builds(
        Block,
        trace_id=st.integers(1, (1 << 128) - 1),
        span_id=st.integers(1, (1 << 64) - 1),
        flags=st.integers(0, 255),
        hop=st.builds(
            Hop, number=st.integers(0, 255), message_id=NAMES, peer=NAMES, sent_ns=NUMBERS, first_sent_ns=NUMBERS
        ),
        tracestate=st.sampled_from(["", "ot=th:8", "a=1,b=2"]),
        baggage=st.sampled_from(["", "user=x"]),
    ),
    st.binary(max_size=20),
)
def test_decoding_reverses_encoding(block, payload):
    data = block.encode()
    assert (block, len(data)) == decode(data + payload)


def test_long_baggage_is_truncated_and_long_name_omitted():
    data = Block(trace_id=1, span_id=1, hop=Hop(message_id="m" * 129, peer="p" * 128), baggage=BAGGAGE).encode()
    result = decode(data)
    assert result is not None
    assert MAX_BLOCK_BYTES - len("key-99=value-99,") < len(data) <= MAX_BLOCK_BYTES
    assert (result[0].hop.message_id, result[0].hop.peer) == ("", "p" * 128)
    assert BAGGAGE.startswith(result[0].baggage + ",")


def test_fields_beyond_maximum_size_are_omitted():
    result = decode(Block(trace_id=1, span_id=1, tracestate="a=" + "x" * 978, baggage="user=x").encode())
    assert result is not None
    assert (result[0].tracestate, result[0].baggage) == ("a=" + "x" * 978, "")
