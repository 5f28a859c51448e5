"""Fuzz tests of single parsers. `make fuzz` runs them for longer."""

import gzip

import pytest
from compression import zstd
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_collector.errors import PayloadTooLarge

from tests.collector.fuzz import bodies, log_bodies, metric_bodies, parsers
from tests.support.spans import segment

SEGMENTS = st.lists(st.sampled_from(bodies.PROTOBUF_SEEDS), max_size=3).map(segment)
INPUTS = {
    parsers.read_traces: bodies.protobuf,
    parsers.split_traces: bodies.protobuf,
    parsers.read_traces_json: bodies.json_bodies,
    parsers.read_gzip: bodies.gzip_bodies,
    parsers.read_zstd: bodies.zstd_bodies,
    parsers.read_segment: bodies.mutate(SEGMENTS),
    parsers.read_metrics: metric_bodies.protobuf,
    parsers.split_metrics: metric_bodies.protobuf,
    parsers.read_metrics_json: metric_bodies.json_bodies,
    parsers.read_lines: log_bodies.lines,
    parsers.read_loki_protobuf: log_bodies.loki_protobuf,
    parsers.read_loki_json: log_bodies.loki_json,
}


@pytest.mark.slow
@pytest.mark.parametrize("number", range(len(parsers.PARSERS)), ids=[parser.__name__ for parser in parsers.PARSERS])
def test_parser_succeeds_or_raises_request_error(number):
    @given(st.one_of(st.binary(max_size=200), INPUTS[parsers.PARSERS[number]]))
    def parse(data):
        parsers.parse(bytes([number]) + data)

    parse()


def test_decompression_bomb_is_refused():
    bomb = bytes(10 * parsers.MAX_BODY)
    for parser, body in ((parsers.read_gzip, gzip.compress(bomb)), (parsers.read_zstd, zstd.compress(bomb))):
        with pytest.raises(PayloadTooLarge):
            parser(body)
