import pytest

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import at, query_instant
from tests.support.clock import NOW, using_clock
from tests.support.metrics import gauge, number
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow


def test_job_stays_replicated_when_only_recent_processes_are_read_again(service, tenant):
    def send_from_two_pods(job, arrival):
        for pod in ("a", "b"):
            metrics = {job: [gauge("level", number(1, at=at(0)), unit="")]}
            feed(service, tenant, metrics, resource={"k8s.pod.name": pod}, received_at=arrival)

    send_from_two_pods("old", at(0))
    assert len(query_instant(service, tenant, "level", 60)) == 2

    send_from_two_pods("new", NOW)
    with using_clock(lambda: NOW + 30 * SECOND):
        assert len(query_instant(service, tenant, "level", 60)) == 4
