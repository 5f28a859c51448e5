import pytest
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl

from tests.support.tracked_queries import serve_with_tracking

ENGINES = ["embedded", pytest.param("server", marks=pytest.mark.slow)]
pytestmark = [pytest.mark.slow, pytest.mark.parametrize("store_config", ENGINES, indirect=True)]

EVENTS = {
    "/api/v1/services": ["traces"],
    "/api/v1/traces": ["traces"],
    "/api/services": ["traces"],
    "/api/v1/logs": ["logs"],
    "/api/v1/logs?traces=duration>1s": ["logs traces"],
    "/api/v1/logs/counts?traces=duration>1s": ["logs traces"],
    "/loki/api/v1/labels": ["logs"],
    "/api/v1/errors": ["logs metrics traces"],
    "/api/v1/stream?lasting=1ms": ["page", "logs metrics traces"],
    "/api/v1/status": [""],
    "/metrics": [""],
}


def test_requests_name_the_signals_whose_recent_data_they_need(store):
    with serve_with_tracking(store, AccessControl(store, AccessConfig())) as (client, events):
        for path, expected_events in EVENTS.items():
            events.clear()
            assert client.get(path).status_code == 200
            assert events == expected_events, path


def test_page_that_refreshes_itself_does_not_wait_for_recent_data(store):
    with serve_with_tracking(store, AccessControl(store, AccessConfig())) as (client, events):
        assert client.get("/api/v1/services", headers={"X-Spanhouse-Refresh": "1"}).status_code == 200
        assert events == []
