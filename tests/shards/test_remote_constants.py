"""ClickHouse sends constants to other servers as text, in which all NaNs are equal."""

import struct

import httpx2
import pytest
from spanhouse_query.metrics.clickhouse.points.engine_functions import _SETTINGS, _STEPS, ABSENT_NAN

pytestmark = pytest.mark.slow


def test_step_without_a_value_is_absent_if_another_server_runs_the_whole_query(shards):
    sample = "SELECT 1::UInt64 AS series, toDateTime64(50, 3, 'UTC') AS ts, 7::Float64 AS value"
    sql = _STEPS.format(
        needs_samples="false",
        absent=ABSENT_NAN,
        function="Last",
        start="60.000",
        end="120.000",
        step="60.000",
        window="30.000",
        table=f"cluster(first, view({sample}))",
        condition="true",
    )

    response = httpx2.post(
        shards.config_of(1).url, params=_SETTINGS, content=f"{sql} FORMAT RowBinary", timeout=None, trust_env=False
    )

    assert response.is_success, response.text
    assert struct.unpack("<dQ", response.content[-16:]) == (7, ABSENT_NAN)
