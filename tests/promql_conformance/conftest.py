"""A Spanhouse with the samples of the dataset."""

from __future__ import annotations

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_query import QueryConfig, create_app
from spanhouse_storage import METRICS, Retention, apply_retention
from starlette.testclient import TestClient

from tests.promql_conformance.dataset import MIDNIGHT, MINUTE, metrics
from tests.promql_conformance.otlp import requests
from tests.support.metrics import metrics_segment

# The dataset has a fixed date, because the recorded results contain it.
TWENTY_YEARS = 20 * 365 * 86_400
RETENTION = Retention(minutes=TWENTY_YEARS, hours=TWENTY_YEARS)


@pytest.fixture(scope="module")
def client(tmp_path_factory, open_shared_store):
    folder = tmp_path_factory.mktemp("promql")
    with open_shared_store() as store:
        apply_retention(store, RETENTION)
        segment = folder / "segment"
        segment.write_bytes(metrics_segment(requests(metrics()), received_at=(MIDNIGHT + 60 * MINUTE) * 1_000_000))
        store.insert_segment(segment, segment.name, METRICS)
        config = QueryConfig(retention=RETENTION)
        with TestClient(create_app(store, registry=CollectorRegistry(), settings=config)) as client:
            yield client
