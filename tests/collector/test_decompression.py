import gzip
import random

import pytest
from compression import zstd
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge, UnsupportedMediaType
from spanhouse_collector.transports.decompression import decompress

MIB = 1 << 20
COMPRESS = {"gzip": gzip.compress, "zstd": zstd.compress}
ENCODINGS = pytest.mark.parametrize("encoding", ["gzip", "zstd"])


@pytest.mark.slow
@ENCODINGS
@given(parts=st.lists(st.binary(max_size=200), min_size=1, max_size=5))
def test_body_may_have_several_compressed_parts(encoding, parts):
    body = b"".join(COMPRESS[encoding](part) for part in parts)
    assert decompress(body, encoding, 1000) == b"".join(parts)


@pytest.mark.slow
@ENCODINGS
def test_limit_applies_after_decompression(encoding):
    content = random.Random(1).randbytes(9 * MIB)
    assert decompress(COMPRESS[encoding](content), encoding, 9 * MIB) == content
    with pytest.raises(PayloadTooLarge, match="larger than 9437183 bytes after decompression"):
        decompress(COMPRESS[encoding](content), encoding, 9 * MIB - 1)


@ENCODINGS
def test_truncated_or_uncompressed_body_is_malformed(encoding):
    valid = COMPRESS[encoding](b"spans" * 100)
    for body in (valid[:-3], valid[: len(valid) // 2], valid + b"\x01\x02\x03\x04\x05", b"spans"):
        with pytest.raises(MalformedRequest, match=rf"not {encoding}|{encoding} body is cut off"):
            decompress(body, encoding, MIB)


def test_zstd_frame_with_large_window_is_refused():
    compressor = zstd.ZstdCompressor(options={zstd.CompressionParameter.window_log: 27})
    frame = compressor.compress(b"spans") + compressor.flush()
    with pytest.raises(MalformedRequest, match="memory"):
        decompress(frame, "zstd", 10 * MIB)


@pytest.mark.slow
@ENCODINGS
def test_many_empty_parts_are_refused_without_reading_the_rest(encoding):
    empty_part = COMPRESS[encoding](b"")
    with pytest.raises(MalformedRequest, match="more than 256 parts"):
        decompress(empty_part * 257 + b"invalid" * MIB, encoding, 10 * MIB)


def test_error_for_snappy_names_the_path_of_remote_write():
    with pytest.raises(UnsupportedMediaType, match="use the path /v1/prometheus/write"):
        decompress(b"body", "snappy", MIB)


def test_error_for_unsupported_encoding_lists_supported_ones():
    with pytest.raises(UnsupportedMediaType, match="'br' is not supported; allowed: identity, gzip, zstd"):
        decompress(b"", "br", MIB)
