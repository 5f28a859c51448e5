import json
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_instrumentation.peers import Hop
from spanhouse_instrumentation.peers.hop import decode_hop, encode_hop

VECTORS = json.loads(
    (Path(__file__).parents[3] / "docs/reference/peer-context-vectors.json").read_text(encoding="utf-8")
)
NUMBERS = st.integers(0, (1 << 64) - 1)
NAMES = st.text(st.characters(exclude_categories=["Cs"]), max_size=32)


@pytest.mark.parametrize("vector", [pytest.param(vector, id=vector["name"]) for vector in VECTORS["hop_field"]])
def test_hop_field_follows_specification(vector):
    times = {name: int(value) for name, value in vector["hop"].items() if name.endswith("_ns")}
    hop = Hop(**(vector["hop"] | times))
    assert vector["field"] == encode_hop(hop)
    assert hop == decode_hop(vector["field"])


@pytest.mark.slow
@given(st.builds(Hop, number=st.integers(0, 255), message_id=NAMES, peer=NAMES, sent_ns=NUMBERS, first_sent_ns=NUMBERS))
def test_decoding_reverses_encoding(hop):
    assert hop == decode_hop(encode_hop(hop))


def test_too_long_name_is_omitted():
    assert encode_hop(Hop(number=1, message_id="m" * 129, peer="é" * 64)) == "hop=1;peer=" + "%C3%A9" * 64


@pytest.mark.parametrize(
    ("field", "expected"),
    [
        ("hop=1;later=2;id=m;id=n", Hop(number=1, message_id="m")),
        ("hop=999;sent=-1;first=99999999999999999999;id=" + "m" * 129, Hop(number=255)),
        ("hop=²;sent=1e3", Hop()),
        ("", Hop()),
    ],
    ids=["unknown and doubled", "out of bounds", "no numbers", "empty"],
)
def test_invalid_values_are_ignored(field, expected):
    assert expected == decode_hop(field)
