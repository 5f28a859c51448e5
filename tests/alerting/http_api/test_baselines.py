import pytest
from spanhouse_alerting.analysis.base import STEP, step_samples
from spanhouse_alerting.evaluation.recording import store_series

from tests.alerting.http_api.api import nanoseconds
from tests.support.metrics import gauge, metrics_request, number

pytestmark = pytest.mark.slow

SETTINGS = """
baselines:
  - {name: backlog, expr: "sum by (queue) (queue_size_bytes)"}
  - {name: broken, expr: 'label_replace(vector(1), "a", "b", "c", ")")'}
"""


def test_values_of_a_metric_come_with_their_expected_ranges(api):
    end = api.now - api.now % STEP
    times, store = [end - STEP, end], api.alerting.queries(api.tenant).store
    sizes = {"a-new": 1.0, "b-usual": 5.0, "c-full": 50.0}
    points = [number(size, {"queue": queue}, at=at * 1_000_000) for queue, size in sizes.items() for at in times]
    export = metrics_request({"cart": [gauge("queue.size", *points, unit="By")]})
    store.insert_metrics(api.tenant, export.SerializeToString())
    ranges = [
        sample
        for queue in ("b-usual", "c-full")
        for name, value in (("backlog:low", 2), ("backlog:high", 9))
        for sample in step_samples(name, {"queue": queue}, end, value)
    ]
    api.client.portal.call(store_series, store, api.tenant, ranges)

    def read(**parameters):
        return api.get("/api/v1/baselines", {"from": end - 1, "to": end + 1, **parameters})

    answer = read(metric="queue.size")

    assert answer["times"] == list(map(nanoseconds, times))
    (baseline,) = answer["baselines"]
    assert baseline["series"] == [
        {"labels": {"queue": "c-full"}, "values": [50, 50], "low": [None, 2], "high": [None, 9]},
        {"labels": {"queue": "a-new"}, "values": [1, 1], "low": [None, None], "high": [None, None]},
        {"labels": {"queue": "b-usual"}, "values": [5, 5], "low": [None, 2], "high": [None, 9]},
    ]
    assert read(metric="backlog:high")["baselines"] == [baseline]
    assert read(metric="other")["baselines"] == []
    limited, broken = read(limit=1)["baselines"]
    assert (len(limited["series"]), limited["meta"]) == (1, {"total": 3, "truncated": True})
    assert (broken["series"], "regular expression" in broken["error"]) == ([], True)
