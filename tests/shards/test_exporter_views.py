"""The tests of the views for other tools, with a client that lacks Spanhouse's settings for clusters."""

from contextlib import closing

import pytest
from spanhouse_storage import Store, StoreConfig
from spanhouse_storage.engine.server import ServerEngine

from tests.storage.test_exporter_views import (  # noqa: F401 - pytest collects them
    insert_data,
    test_events_can_be_read_as_columns_and_as_tuples,
    test_exemplars_have_their_trace_id,
    test_metric_points_have_the_columns_of_the_exporter,
    test_spans_are_selected_by_attributes_status_and_kind,
    test_trace_is_selected_by_id,
    test_views_are_read_only,
)

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def store(session_shards, tmp_path_factory):
    session_shards.reset()
    with session_shards.open() as store:
        insert_data(store, tmp_path_factory.mktemp("views") / "segment")
    config = session_shards.config
    with closing(Store(ServerEngine(config), StoreConfig(engine=config))) as store:
        assert not store.layout.client_settings
        yield store
