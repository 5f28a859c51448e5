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
LONG_ERROR = f"exit code 1: {'no mailbox; ' * 20}{MARKER}"


def store_metrics(tenant):
    labelled, with_exemplar, plain, of_resource = (number(1, at=NOW) for _ in range(4))
    labelled.attributes.extend(key_values({"user.email": MARKER}))
    with_exemplar.exemplars.add(as_int=1, time_unix_nano=NOW, filtered_attributes=key_values({"user.email": MARKER}))
    metrics = [gauge("labelled", labelled), gauge("with_exemplar", with_exemplar), gauge("plain", plain)]
    requests = [metrics_request({"shop": metrics}), metrics_request({"app": [gauge("of_resource", of_resource)]})]
    requests[1].resource_metrics[0].resource.attributes.extend(key_values({"user.email": MARKER}))
    store_requests(tenant, requests)


def store_requests(tenant, requests):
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


@pytest.mark.parametrize(
    ("where", "remaining"),
    [
        (MARKER, 1),
        (f'error.message = "{LONG_ERROR}"', 1),
        ('error.message =~ "^exit code"', 1),
        ("user.id in (7, 9)", 1),
        ("user.id = 77", 2),
    ],
    ids=["text", "long value", "pattern", "number", "other number"],
)
def test_selected_exemplars_are_deleted(tenant, where, remaining):
    point = number(1, at=NOW)
    for attributes in ({"error.message": LONG_ERROR, "user.id": 7}, {"error.message": "no exit code", "user.id": 8}):
        point.exemplars.add(as_int=1, time_unix_nano=NOW, filtered_attributes=key_values(attributes))
    store_requests(tenant, [metrics_request({"agent": [gauge("errors", point)]})])

    tenant.send("/deletions", {"where": where})

    sql = f"SELECT length(exemplars) AS count FROM metric_numbers WHERE tenant = '{tenant.name}'"
    assert tenant.store.rows(sql) == [{"count": remaining}]
