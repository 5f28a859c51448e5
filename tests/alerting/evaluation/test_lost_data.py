"""Built-in rules that also read other alerts do not take lost spans for a recovery."""

import pytest

from tests.detection.test_excuses import System

pytestmark = [pytest.mark.anyio, pytest.mark.slow]


async def test_alert_about_calls_ends_without_data_if_all_spans_stop(store, tenant, tmp_path):
    system = System(store, tenant, tmp_path)
    system.visit(range(-40, 0), catalog="answered")
    system.visit(range(10), catalog="refused")

    await system.watch(["DependencyFailing"], -1, 10, 30, 60)

    assert [alert.resolution for alert in system.alerts("DependencyFailing")] == ["no data"]
