"""The statements with which the service answers the first requests of a page."""

import time
from collections import Counter

import pytest
from spanhouse_monitors.monitors import Monitors
from spanhouse_query import QueryConfig
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from tests.query.edge_rollup import roll_up
from tests.query.service import running_service
from tests.server.stored_days import DATABASE, QUEUE, SERVICES, send_traffic
from tests.support.clock import NOW
from tests.support.page_requests import page_requests
from tests.support.statements import record_statements

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("store_config", ["embedded", "server"], indirect=True),
    pytest.mark.enumerates,
]

# With the embedded engine and with a server, if the pages are loaded in this order.
MAX_STATEMENTS = {"Overview": (21, 33), "Service": (21, 49), "Instances": (20, 28), "Map": (5, 22), "Queue": (3, 7)}
# A part of each statement whose result many steps of a request need.
SHARED_STATEMENTS = ("FROM edge_progress", "FROM database_names", "AS sidecar_days")


def test_pages_need_few_statements_and_requests_repeat_none(store, tmp_path, monkeypatch):
    monkeypatch.setattr(time, "time_ns", lambda: NOW)
    monitors = Monitors(store, QueryConfig(), None, is_only_process=True)
    endpoints = monitors.endpoints(lambda: None)
    with running_service(store, tmp_path, more_endpoints=endpoints) as service:
        send_traffic(service, NOW - 4 * MINUTE_NS)
        roll_up(service)
        pages = page_requests(SERVICES, send_traffic(service, NOW - 5 * SECOND_NS), DATABASE, QUEUE)
        statements, counts = record_statements(store.queries, monkeypatch), Counter()
        for title in MAX_STATEMENTS:
            for url in pages[title]:
                statements.clear()
                service.client.get(url).raise_for_status()
                counts[title] += len(statements)
                assert not [part for part in SHARED_STATEMENTS if sum(part in sql for sql in statements) > 1], url

    limits = {title: embedded if store.is_embedded else server for title, (embedded, server) in MAX_STATEMENTS.items()}
    assert {title: count for title, count in counts.items() if count > limits[title]} == {}
