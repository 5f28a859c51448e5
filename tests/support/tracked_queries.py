"""An application that records what it would tell the collector of its process about queries and open pages."""

from contextlib import contextmanager
from functools import partial

from prometheus_client import CollectorRegistry
from spanhouse_query import QueryConfig
from spanhouse_query.app import assemble_app
from spanhouse_query.http_api.admission import may_read
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.internal_telemetry.endpoints import Process
from spanhouse_runtime.unstored_data import Unstored
from spanhouse_server.open_pages import OpenPageMiddleware
from starlette.testclient import TestClient


@contextmanager
def serve_with_tracking(store, access, unstored=lambda *_: Unstored()):
    """Provide a client, and a list that gets the signals and traces of each query, and "page" for each open page.

    unstored: returns the collector's answer for a need and the seconds of its wait.
    """
    events = []

    async def store_for_query(need, seconds):
        events.append(" ".join([*sorted(need.signals), *sorted(map(bytes.hex, need.trace_ids))]))
        return unstored(need, seconds)

    @contextmanager
    def track_page():
        events.append("page")
        yield

    operations = Operations(store, QueryConfig(), access, store_for_query=store_for_query)
    app = assemble_app(operations, Process(CollectorRegistry(), None, None), [])
    with TestClient(OpenPageMiddleware(app, track_page, partial(may_read, access)), "http://localhost") as client:
        yield client, events
