"""Stores metrics with timestamps that the tests choose."""

import secrets
from pathlib import Path

from spanhouse_storage import METRICS
from spanhouse_storage.ingest.frame import encode_frame

from tests.support.clock import NOW, current_time
from tests.support.metrics import metrics_request
from tests.support.spans import SECOND

MINUTE = 60 * SECOND
START = (NOW // (60 * MINUTE) - 2) * 60 * MINUTE
"""The start of an hour that has ended."""


def feed(service, tenant, metrics, *, scope="meter", resource=None, received_at=None):
    """Store the metrics of each service. received_at: see `feed_requests`."""
    request = metrics_request(metrics, scope=scope, resource=resource)
    feed_requests(service, tenant, [request], received_at=received_at)


def feed_requests(service, tenant, requests, *, received_at=None):
    """Store one segment with these requests. received_at: unix nanoseconds, now by default."""
    received_at = current_time() if received_at is None else received_at
    bodies = [request.SerializeToString() for request in requests]
    path = Path(service.folder) / secrets.token_hex(8)
    path.write_bytes(b"".join(encode_frame(tenant, received_at, body) for body in bodies))
    service.store.insert_segment(path, path.name, METRICS)
    path.unlink()


def values(answer):
    """Return the values of each group of a query with steps."""
    return {
        tuple(series["group"].values()): [point["value"] for point in series["points"]] for series in answer["series"]
    }


def numbers(answer):
    """Return the value of each group of a query without steps."""
    return {tuple(group["group"].values()): group["value"] for group in answer["groups"]}
