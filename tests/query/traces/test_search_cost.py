"""The search for the newest traces reads the end of its window, however many spans the window has."""

import pytest

from tests.query.service import running_service
from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, request, span

SPANS = 5_000_000
_COPY_INTO_THE_PAST = f"""
INSERT INTO spans_v2
SELECT spans_v2.* REPLACE (ts - toIntervalMicrosecond(60000000 + 45 * number) AS ts, sipHash128(number) AS trace_id)
FROM numbers({SPANS}) AS copies, (SELECT * FROM spans_v2 LIMIT 1) AS spans_v2
"""


@pytest.mark.slow
@pytest.mark.not_on_cluster("counts the rows of the embedded engine")
def test_newest_traces_are_found_without_reading_their_window(rows_read, embedded_stores, tmp_path):
    spans = [span(kind=SERVER, start=NOW - number * SECOND) for number in range(1, 51)]
    with embedded_stores.open(tmp_path / "engine") as store, running_service(store, tmp_path) as service:
        service.feed([request({"web": spans})], tenant="default")
        store.command(_COPY_INTO_THE_PAST)
        rows_read.clear()

        traces = service.get("/api/traces", {"service": "web", "limit": 20})["data"]

    assert [trace["traceID"] for trace in traces] == [newest.trace_id.hex() for newest in spans[:20]]
    assert 0 < rows_read.total() < SPANS / 2
