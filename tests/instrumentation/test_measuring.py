import asyncio
import re
from inspect import iscoroutinefunction
from pathlib import Path
from types import SimpleNamespace

import pytest
from opentelemetry import metrics
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from spanhouse_instrumentation import measuring
from spanhouse_instrumentation.measuring import count, timer

GUIDE = Path(__file__).parents[2] / "docs/guides/instrumentation.md"


@pytest.fixture(scope="module")
def reader():
    # A meter provider can be set only once per process, so it remains for the tests of other modules.
    reader = InMemoryMetricReader()
    metrics.set_meter_provider(MeterProvider([reader]))
    return reader


def points(reader, name):
    data = reader.get_metrics_data()
    assert data is not None
    scopes = [scope for resource in data.resource_metrics for scope in resource.scope_metrics]
    metrics = [metric for scope in scopes for metric in scope.metrics if metric.name == name]
    return [point for metric in metrics for point in metric.data.data_points]


def test_count_adds_up_by_attributes(reader):
    count("orders", region="eu")
    count("orders", 2, region="eu")
    count("orders", region="us")

    assert {point.attributes["region"]: point.value for point in points(reader, "orders")} == {"eu": 3, "us": 1}


def test_timer_measures_blocks_and_functions_with_their_errors(reader):
    @timer("work", kind="call")
    def fail(number):
        return 1 // number

    assert fail(1) == 1
    with pytest.raises(ZeroDivisionError):
        fail(0)
    with timer("work", kind="block"):
        pass

    series = {(point.attributes["kind"], point.attributes.get("error.type")): point for point in points(reader, "work")}
    assert {key: point.count for key, point in series.items()} == {
        ("call", None): 1,
        ("call", "ZeroDivisionError"): 1,
        ("block", None): 1,
    }
    assert all(0 <= point.sum < 60 for point in series.values())


def test_timer_measures_coroutine_functions_until_result(reader):
    @timer("fetch")
    async def fetch(seconds):
        await asyncio.sleep(seconds)
        return seconds

    async def fetch_side_by_side():
        return list(await asyncio.gather(fetch(0.1), fetch(0.2)))

    assert iscoroutinefunction(fetch)
    assert asyncio.run(fetch_side_by_side()) == [0.1, 0.2]
    [point] = points(reader, "fetch")
    assert (point.count, point.min >= 0.09, point.sum >= 0.28) == (2, True, True)


@pytest.mark.parametrize("seconds", [0.000_04, 0.0031, 0.07, 0.8, 41, 5000])
def test_bucket_of_a_duration_is_at_most_a_quarter_wide(reader, monkeypatch, seconds):
    monkeypatch.setattr(measuring, "time", SimpleNamespace(perf_counter=iter([0, seconds]).__next__))
    with timer("step", seconds=seconds):
        pass

    (point,) = [point for point in points(reader, "step") if point.attributes["seconds"] == seconds]
    bucket = point.bucket_counts.index(1)
    lower, upper = point.explicit_bounds[bucket - 1 : bucket + 1]
    assert lower < seconds <= upper <= 1.2501 * lower


def test_documented_examples_run(reader):
    for block in re.findall(r"```python\n(.*?)```", GUIDE.read_text("utf-8"), re.DOTALL):
        exec(compile(block, str(GUIDE), "exec"), {"__name__": "guide"})

    assert sum(point.value for point in points(reader, "items.sold")) == 3
