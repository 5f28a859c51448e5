from __future__ import annotations

import random

import pytest

from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 10) * MINUTE
RANGE = {"from": START, "to": START + 3 * MINUTE}
HEATMAP = "/api/v1/latency/heatmap"


def cell(heatmap, minute, duration):
    """Return the count for a duration in a minute, and the exemplar of its row."""
    for number, row in enumerate(heatmap["rows"]):
        if row["above_ns"] < duration <= row["up_to_ns"] or duration == row["up_to_ns"] == 0:
            return heatmap["columns"][minute]["counts"][number], row["exemplar"]
    raise AssertionError(f"no row for {duration}: {heatmap['rows']}")


@pytest.mark.parametrize("scale", range(6))
def test_each_span_is_counted_in_one_cell(service, tenant, scale):
    rnd = random.Random(scale)
    spans = [
        span(kind=SERVER, start=START + rnd.randrange(3) * MINUTE, duration=int(rnd.lognormvariate(15, 3)))
        for _ in range(60)
    ]
    service.feed([request({"web": spans})], tenant=tenant)

    heatmap = service.get(HEATMAP, {**RANGE, "scale": scale, "step": "1m"}, tenant=tenant)

    assert [column["t"] for column in heatmap["columns"]] == [str(START + n * MINUTE) for n in range(3)]
    for row in heatmap["rows"]:
        members = [span for span in spans if row["above_ns"] < duration_of(span) <= row["up_to_ns"]]
        assert row["n"] == len(members)
        assert (row["exemplar"] is None) == (not members)
        assert row["exemplar"] is None or row["exemplar"] in [member.trace_id.hex() for member in members]
    assert sum(sum(column["counts"]) for column in heatmap["columns"]) == len(spans)
    assert [row["above_ns"] for row in heatmap["rows"]][1:] == [row["up_to_ns"] for row in heatmap["rows"]][:-1]


def duration_of(span):
    return span.end_time_unix_nano - span.start_time_unix_nano


def test_exemplar_is_latest_trace_of_its_row(service, tenant):
    first, latest = (span(kind=SERVER, start=START + n * SECOND, duration=40 * MILLISECOND) for n in (1, 2))
    zero = span(kind=SERVER, start=START + MINUTE, duration=0)
    service.feed([request({"web": [latest, first, zero]})], tenant=tenant)

    heatmap = service.get(HEATMAP, {**RANGE, "step": "1m"}, tenant=tenant)
    without = service.get(HEATMAP, {**RANGE, "exemplars": "false"}, tenant=tenant)

    assert cell(heatmap, 0, 40 * MILLISECOND) == (2, latest.trace_id.hex())
    assert cell(heatmap, 1, 0) == (1, zero.trace_id.hex())
    assert {row["exemplar"] for row in without["rows"]} == {None}


def test_parameters_select_spans(service, tenant):
    entry, call = span("GET", kind=SERVER, start=START), span("call", kind=CLIENT, parent=b"\1" * 8, start=START)
    service.feed([request({"web": [entry, call], "cart": [span("GET", kind=SERVER, start=START)]})], tenant=tenant)

    def total(**parameters):
        heatmap = service.get(HEATMAP, {**RANGE, **parameters}, tenant=tenant)
        return sum(row["n"] for row in heatmap["rows"])

    assert [total(), total(service="web"), total(spans="all"), total(kind="client"), total(operation="GET")] == [
        2,
        1,
        3,
        1,
        2,
    ]
    assert total(service="web", operation="GET") == 1


def test_counts_from_spans_equal_those_from_rollups(service, tenant):
    rnd = random.Random(7)
    durations = [0, 1, 2**20, 2**20 + 1, *(int(rnd.lognormvariate(15, 3)) for _ in range(60))]
    spans = [
        span(rnd.choice(["GET /search", "GET /"]), kind=SERVER, start=START + n % 3 * MINUTE, duration=duration)
        for n, duration in enumerate(durations)
    ]
    service.feed([request({"web": spans, "cart": [span("GET /search", kind=SERVER, start=START)]})], tenant=tenant)

    def query(**parameters):
        heatmap = service.get(HEATMAP, {**RANGE, "step": "1m", "scale": 5, **parameters}, tenant=tenant)
        return [heatmap["rows"], heatmap["columns"]], heatmap["meta"]

    from_rollups, rollup_meta = query(service="web", operation="GET /search")
    from_spans, span_meta = query(q='service = "web" and operation = "GET /search"')

    assert from_spans == from_rollups
    assert (rollup_meta["tier"], span_meta["tier"]) == ("minute", "raw")
    assert query(q="status = error")[0][0] == []


def test_duration_is_limited_to_30_days(service, tenant):
    endless = span(kind=SERVER, start=START, duration=2**60)
    service.feed([request({"web": [endless]})], tenant=tenant)

    for selection in ({"service": "web"}, {"q": 'service = "web"'}):
        heatmap = service.get(HEATMAP, {**RANGE, **selection}, tenant=tenant)
        assert cell(heatmap, 0, 30 * 86_400 * SECOND) == (1, endless.trace_id.hex())


def test_invalid_filter_is_rejected(service, tenant):
    answer = service.response(HEATMAP, {**RANGE, "q": "status ="}, tenant=tenant)

    assert (answer.status_code, answer.json()["parameter"]) == (400, "q")


def test_heatmap_without_spans_has_no_rows(service, tenant):
    heatmap = service.get(HEATMAP, {**RANGE, "step": "1m"}, tenant=tenant)

    assert (heatmap["rows"], [column["counts"] for column in heatmap["columns"]]) == ([], [[], [], []])
