from __future__ import annotations

import secrets
from contextlib import contextmanager

from prometheus_client import CollectorRegistry
from spanhouse_query import create_app
from starlette.testclient import TestClient

from tests.support.clock import current_time, simulated_clock, using_clock
from tests.support.spans import frame


class Service:
    """The query service in this process, with methods to store data and to send requests."""

    def __init__(self, store, client, folder):
        self.store = store
        self.client = client
        self.folder = folder

    def feed(self, requests, *, tenant, received_at=None):
        """Store export requests as one segment."""
        bodies = [request.SerializeToString() for request in requests]
        if not bodies:
            return
        segment = self.folder / secrets.token_hex(8)
        segment.write_bytes(b"".join(frame(body, tenant=tenant, received_at=received_at) for body in bodies))
        self.store.insert_segment(segment, segment.name)
        segment.unlink()

    def response(self, path, parameters=None, *, tenant="default", accept="*/*"):
        """Return the response to a GET request."""
        headers = {"X-Scope-OrgID": tenant, "Accept": accept}
        return self.client.get(path, params=dict(parameters or {}), headers=headers)

    def get(self, path, parameters=None, *, tenant="default"):
        """Return the JSON of a successful GET request."""
        response = self.response(path, parameters, tenant=tenant)
        assert response.status_code == 200, response.text
        return response.json()


@contextmanager
def running_service(store, folder, **options):
    """Run the query service with a clock that starts at NOW, which also dates new data. options: for `create_app`."""
    app = create_app(store, registry=CollectorRegistry(), clock=current_time, **options)
    with using_clock(simulated_clock()), TestClient(app) as client:
        yield Service(store, client, folder)


def fresh_tenant():
    """Return a new random tenant."""
    return secrets.token_hex(8)
