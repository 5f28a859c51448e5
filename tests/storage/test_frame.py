import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_storage.ingest.frame import DamagedRange, Frame, encode_frame, encode_header, hash_body, scan

TENANTS = st.text(alphabet="abcXYZ019_.-", min_size=1, max_size=64)
BODIES = st.binary(min_size=0, max_size=400)
COUNTS = st.integers(0, 70_000)


@st.composite
def frames(draw):
    """Generate the bytes of a frame, with its tenant, body and number of items."""
    tenant, body, rejected, items = draw(TENANTS), draw(BODIES), draw(COUNTS), draw(COUNTS)
    received_at = draw(st.integers(0, 2**64 - 1))
    data = encode_frame(tenant, received_at, body, items=rejected + items, rejected=rejected)
    return data, tenant, body, items


def read(data):
    """Return the valid frames and the damaged ranges."""
    parts = list(scan(memoryview(data)))
    return [part for part in parts if isinstance(part, Frame)], [
        part for part in parts if isinstance(part, DamagedRange)
    ]


@pytest.mark.slow
@given(st.lists(frames(), max_size=6))
def test_scan_returns_encoded_frames(entries):
    segment = b"".join(data for data, *_ in entries)
    valid_frames, damage = read(segment)
    assert not damage
    assert [(frame.tenant, frame.digest, frame.items) for frame in valid_frames] == [
        (tenant, hash_body(body), items) for _, tenant, body, items in entries
    ]
    assert [segment[frame.start : frame.end] for frame in valid_frames] == [data for data, *_ in entries]


@pytest.mark.slow
@given(st.lists(frames(), min_size=1, max_size=5), st.data())
def test_truncated_segment_keeps_its_whole_frames(entries, data):
    segment = b"".join(frame for frame, *_ in entries)
    size = data.draw(st.integers(0, len(segment) - 1))
    ends = [sum(len(frame) for frame, *_ in entries[: index + 1]) for index in range(len(entries))]
    valid_frames, damage = read(segment[:size])
    assert [frame.end for frame in valid_frames] == [end for end in ends if end <= size]
    assert bool(damage) == (size not in (0, *ends))


@pytest.mark.slow
@given(frames(), st.data())
def test_every_changed_byte_is_detected(entry, data):
    frame, *_ = entry
    position = data.draw(st.integers(0, len(frame) - 1))
    flipped_bits = data.draw(st.integers(1, 255))
    valid_frames, damage = read(frame[:position] + bytes((frame[position] ^ flipped_bits,)) + frame[position + 1 :])
    assert valid_frames == []
    assert damage


@pytest.mark.slow
@given(st.lists(frames(), min_size=2, max_size=6), st.data())
def test_damaged_frame_does_not_affect_others(entries, data):
    encoded_frames = [frame for frame, *_ in entries]
    index = data.draw(st.integers(0, len(encoded_frames) - 1))
    length_size = 1 if len(encoded_frames[index]) < 130 else 2  # the length leads to the next frame, so it stays valid
    position = data.draw(st.integers(length_size, len(encoded_frames[index]) - 1))
    start = sum(map(len, encoded_frames[:index]))
    segment = bytearray(b"".join(encoded_frames))
    segment[start + position] ^= data.draw(st.integers(1, 255))
    valid_frames, damage = read(bytes(segment))
    expected = encoded_frames[:index] + encoded_frames[index + 1 :]
    assert [bytes(segment[frame.start : frame.end]) for frame in valid_frames] == expected
    assert [(part.start, part.end) for part in damage] == [(start, start + len(encoded_frames[index]))]


@pytest.mark.slow
@given(st.binary(max_size=200))
def test_scan_covers_all_bytes_of_random_data(data):
    ranges = [(part.start, part.end) for part in scan(memoryview(data))]
    assert [start for start, _ in ranges] == [0, *(end for _, end in ranges)][: len(ranges)]
    assert sum(end - start for start, end in ranges) == len(data)


def test_zeros_are_one_damaged_range():
    assert [(part.start, part.end) for part in scan(memoryview(bytes(1 << 20)))] == [(0, 1 << 20)]


def test_frame_without_its_body_is_damaged():
    header = encode_header("t", 0, b"body", digest=hash_body(b"body"))
    (damage,) = read(header)[1]
    assert "ends at" in damage.reason
