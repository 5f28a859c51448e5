"""The stores of all releases give the same answers after a migration that is killed at each step."""

from contextlib import contextmanager

import pytest
from spanhouse_storage import migrate

from tests.migrations.interruptions import migrate_with_kills
from tests.migrations.places import running_place
from tests.migrations.schemas import describe_schema
from tests.migrations.traffic import ORDERS, SPANS, create_history, read_answers
from tests.support.command import running_server
from tests.support.earlier_version import FIRST_COMMIT, RELEASES, extract_earlier_source, provide_earlier_native
from tests.support.effort import IS_RELEASE
from tests.support.polling import eventually
from tests.system.api import count_spans, get_spans, is_log_empty

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

QUIET = ("--no-self-metrics", "--no-self-tracing")
VIEWS, BLOCKS, MIXED = ("views",), ("blocks",), ("views", "blocks")
CASES = [
    ("embedded", 5, VIEWS),
    *(("embedded", schema, MIXED) for schema in (18, 27, 33, 35, 39, 42)),
    ("embedded", 42, BLOCKS),
    ("server", 5, VIEWS),
    ("server", 27, MIXED),
    ("server", 39, BLOCKS),
    ("server", 42, MIXED),
    ("two shards", 18, BLOCKS),
    ("two shards", 39, BLOCKS),
    ("two shards", 42, BLOCKS),
    ("one used shard", 35, MIXED),
]
MAIN_CASES = [("embedded", 5, VIEWS), ("two shards", 18, BLOCKS), ("two shards", 42, BLOCKS)]


@contextmanager
def running_release(place, commit, source):
    flags = QUIET if commit == FIRST_COMMIT else (*QUIET, "--no-alerting", "--no-local-agent")
    with running_server("up", place.data, *place.flags, *flags, cold=True, PYTHONPATH=source) as server:
        yield server
        assert server.stop() == 0


def wait_for_answers(server, exports):
    """Return the answers once the old minutes are on the map."""

    def read_if_complete():
        answers = read_answers(server)
        calls = answers["edges"].get(("shop", "stock"), (0, 0))[0]
        return calls == len(exports) * ORDERS and answers

    eventually(lambda: is_log_empty(server))
    return eventually(read_if_complete)


@pytest.mark.parametrize(
    ("kind", "schema", "ways"),
    CASES if IS_RELEASE else MAIN_CASES,
    ids=lambda value: "+".join(value) if isinstance(value, tuple) else value,
)
def test_answers_and_schema_after_the_migration(kind, schema, ways, tmp_path, pytestconfig, request):
    commit, exports = RELEASES[schema], []
    source = extract_earlier_source(tmp_path / "source", commit)
    with running_place(kind, tmp_path, source) as place:
        for way in ways:
            if way == "blocks":
                provide_earlier_native(tmp_path / "source", commit, pytestconfig.cache.mkdir(f"native-{schema}"))
            with running_release(place, commit, source) as server:
                for export in create_history():
                    server.export(export)
                    exports.append(export)
                expected = wait_for_answers(server, exports)

        with place.open() as store:
            if IS_RELEASE or kind == "embedded":
                assert migrate_with_kills(store) > 10
            else:  # each kill would take seconds
                migrate(store)
            migrated_schema = describe_schema(store)
            assert not store.rows("SELECT 1 FROM spans_v2 WHERE class = 'unknown' OR entry_type = 'unknown'")

        with running_server("up", place.data, *place.flags, *QUIET, "--no-local-agent") as server:
            assert read_answers(server) == expected
            assert read_answers(server, environment="production")["services"] == expected["services"]
            assert count_spans(server, **{"from": "now-3d"}) == len(exports) * SPANS
            # With a filter, the map is computed from the spans instead of the rollups.
            assert read_answers_of_spans(server) == expected["edges"]
            (first_span,) = exports[0].resource_spans[-1].scope_spans[0].spans[:1]
            assert get_spans(server, first_span.trace_id.hex()) == [("cron", first_span)]
            assert server.warnings == []

    assert migrated_schema == describe_new_schema(kind, request)


def read_answers_of_spans(server):
    edges = server.get_json("/api/v1/service-map", q="duration > 1ms", **{"from": "now-3d"})["edges"]
    return {(edge["client"], edge["server"]): (edge["calls"], edge["errors"]) for edge in edges}


def describe_new_schema(kind, request):
    if kind in ("embedded", "server"):
        with request.getfixturevalue("open_shared_store")() as store:
            return describe_schema(store)
    with request.getfixturevalue("shards").open() as store:
        return describe_schema(store)
