"""What this version stores with one engine, each other supported engine reads."""

import itertools
import shutil

import pytest
from spanhouse_storage import migrate
from spanhouse_storage.versions import NEWEST_TESTED, parse_version

from tests.engines.answers import QUIET, send
from tests.engines.engine_server import RELEASES, EngineServer
from tests.support.command import run_command, running_server
from tests.support.effort import IS_RELEASE

pytestmark = pytest.mark.timeout(600)

UPGRADES = list(itertools.combinations(RELEASES, 2)) if IS_RELEASE else [(RELEASES[0], RELEASES[-1])]
DOWNGRADES = [("newest", "26.9")]
_EXPRESSIONS = """
SELECT name AS table, arrayJoin([sorting_key, partition_key]) AS expression FROM system.tables
WHERE database = currentDatabase() AND expression != ''
UNION ALL SELECT table, expr FROM system.data_skipping_indices WHERE database = currentDatabase()
"""


def read_key_types(directory, release):
    """Return the types of all sorting keys, partition keys and indexes. They determine the bytes in each part."""
    with EngineServer(directory, release) as engine, engine.open("default") as store:
        migrate(store)
        types = {}
        for row in store.rows(_EXPRESSIONS):
            sql = f"SELECT toTypeName(any(tuple({row['expression']}))) AS type FROM {row['table']}"
            types[row["table"], row["expression"]] = store.rows(sql)[0]["type"]
        return types


def test_keys_and_indexes_have_the_same_types_in_all_engines(tmp_path):
    oldest, *others = (read_key_types(tmp_path / release, release) for release in RELEASES)

    assert {"spans_v2", "logs", "metric_numbers"} <= {table for table, _ in oldest}
    assert others == [oldest] * len(others)


@pytest.fixture(scope="module")
def written_by(shop_data, tmp_path_factory):
    """Return a function for the files in which an engine has stored the data."""
    directories = {}

    def write(release):
        if release not in directories:
            directory = tmp_path_factory.mktemp("written")
            with (
                EngineServer(directory / "server", release) as engine,
                running_server("up", directory / "collector", *engine.flags, *QUIET, cold=True) as server,
            ):
                for requests in shop_data.halves:
                    send(server, *requests)
                shop_data.check(server)
                server.stop()
            directories[release] = engine.files
        return directories[release]

    return write


@pytest.mark.parametrize(("writer", "reader"), UPGRADES + DOWNGRADES)
def test_data_opens_with_another_engine(shop_data, written_by, tmp_path, writer, reader):
    engine = EngineServer(tmp_path / "server", reader)
    shutil.copytree(written_by(writer), engine.files, symlinks=True)

    with engine, running_server("up", tmp_path / "collector", *engine.flags, *QUIET, cold=True) as server:
        shop_data.check(server)
        verification = run_command("verify", f"--data-dir={server.data_dir}")
        version = server.get_json("/api/v1/status")["store"]["engine"]

    assert verification.returncode == 0, verification.stdout
    is_newer = parse_version(version) > NEWEST_TESTED
    assert ("the newest version that this Spanhouse was tested with" in server.log) == is_newer
