"""The workloads of the benchmarks are stored as recorded."""

import numpy as np
import pytest

from benchmarks.load.requests import Scenario
from benchmarks.load.templates import IdMask
from benchmarks.workloads import WORKLOADS
from benchmarks.workloads.workload import WINDOW
from tests.native.records import NOW
from tests.native.trace_tables import assert_stored_as_recorded, without_copies

pytestmark = pytest.mark.slow

SPANS = 1000


@pytest.mark.parametrize("packaging", ["SDK", "gateway"])
@pytest.mark.parametrize("workload", WORKLOADS)
def test_rows(embedded, tmp_path, record_name, workload, packaging):
    mask = IdMask.random(np.random.default_rng(1))
    templates = Scenario(workload, packaging).templates(SPANS)
    bodies = [without_copies(template.render(mask, NOW - WINDOW)) for template in templates]
    rows = assert_stored_as_recorded(embedded, tmp_path, record_name, bodies, item_tables=())
    assert rows["spans_v2"] >= 0.9 * SPANS
    assert all(rows[table] for table in ("call_spans", "trace_index", "red_1m", "red_1d", "resources"))
