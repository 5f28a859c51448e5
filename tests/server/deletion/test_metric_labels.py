"""A filter also selects the series and exemplars of metrics that have its text or value."""

import uuid

import pytest
from spanhouse_storage import METRICS

from tests.server.deletion.personal_data import MARKER, read_rows, rows_with
from tests.support.clock import NOW
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import key_values

pytestmark = pytest.mark.slow

ALL = {"labelled", "of_resource", "with_exemplar", "plain"}


def store_metrics(tenant):
    labelled, with_exemplar, plain, of_resource = (number(1, at=NOW) for _ in range(4))
    labelled.attributes.extend(key_values({"user.email": MARKER}))
    with_exemplar.exemplars.add(as_int=1, time_unix_nano=NOW, filtered_attributes=key_values({"user.email": MARKER}))
    metrics = [gauge("labelled", labelled), gauge("with_exemplar", with_exemplar), gauge("plain", plain)]
    requests = [metrics_request({"shop": metrics}), metrics_request({"app": [gauge("of_resource", of_resource)]})]
    requests[1].resource_metrics[0].resource.attributes.extend(key_values({"user.email": MARKER}))
    (path := tenant.directory / uuid.uuid4().hex).write_bytes(metrics_segment(requests, tenant=tenant.name))
    tenant.store.insert_segment(path, path.name, METRICS)


@pytest.mark.parametrize(
    ("where", "deleted", "is_gone"),
    [
        (MARKER, {"labelled", "of_resource"}, True),
        (f'user.email = "{MARKER}"', {"labelled", "of_resource"}, True),
        (f'resource."user.email" = "{MARKER}"', {"of_resource"}, False),
        (f'service = "shop" and user.email = "{MARKER}"', {"labelled"}, False),
        ('service = "shop" or user.email = "other"', set(), False),
        (f'user.email != "{MARKER}" and operation = "pay"', set(), False),
        (f'span."user.email" = "{MARKER}"', set(), False),
    ],
)
def test_selected_series_are_deleted(tenant, where, deleted, is_gone):
    store_metrics(tenant)

    assert tenant.send("/deletions", {"where": where})["metric_series"] == len(deleted)

    points = tenant.store.rows(f"SELECT metric FROM metric_numbers WHERE tenant = '{tenant.name}'")
    assert {point["metric"] for point in points} == ALL - deleted
    assert (rows_with(rows_with(read_rows(tenant.store), tenant.name), MARKER) == {}) == is_gone
