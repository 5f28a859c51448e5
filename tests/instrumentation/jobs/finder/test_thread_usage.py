import pytest
from spanhouse_instrumentation.jobs.finder.thread_usage import ThreadUsage


@pytest.mark.parametrize(("waits", "interruptions", "duration"), [(0, 0, 50), (0, 1, 2), (1, 1, 50)])
def test_call_that_gave_way_and_never_blocked_counts_by_its_cpu_time(waits, interruptions, duration, monkeypatch):
    monkeypatch.setattr(ThreadUsage, "read", staticmethod(lambda: ThreadUsage(2, waits, interruptions)))

    assert ThreadUsage(0).correct(50) == duration
