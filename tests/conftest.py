"""Fixtures for stores on the embedded engine and on a server, and settings for all tests."""

from __future__ import annotations

import gc
import logging
import os
import re
import secrets
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path

import pytest
from hypothesis import settings
from spanhouse_server.process_tuning import raise_file_limit
from spanhouse_storage import EmbeddedConfig, ServerConfig, Store, StoreConfig, migrate, open_store

from tests.clickhouse_front.process import running_front
from tests.support.children import kill_children, let_children_receive_signals, mark_children
from tests.support.clickhouse import ClickHouse
from tests.support.cluster_stores import ClusterStores
from tests.support.effort import IS_FUZZING
from tests.support.programs import reduce_path, require_program
from tests.support.schema import copy_schema
from tests.support.shard_servers import ShardServers
from tests.support.stores import EmbeddedStores, SharedEngine, truncate_tables
from tests.support.summary import report_omitted_tests, report_time_by_directory

# Deadlines of Hypothesis fail on busy machines. pytest-timeout stops tests that hang.
settings.register_profile("spanhouse", deadline=None, derandomize=not IS_FUZZING)
settings.load_profile("spanhouse")

# Each module opens an embedded engine, which leaks some file descriptors.
raise_file_limit()

# The threads of OpenBLAS spin after they start. This applies to workers and other children.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

# The instrumentation hides its errors from programs, but tests must see them.
os.environ["TEST_SPANHOUSE_RAISES"] = "1"

pytest_plugins = ["tests.support.rows_read"]
collect_ignore = ["cluster", "engines"]  # `make test-cluster` and `make test-engines` run these tests

DEFAULT_TIER = "not slow"
ENUMERATING_TIER = "slow and enumerates"
SLOWEST_FILE = Path(__file__).parent / "system/test_rollup_restart.py"
SLOWEST_DIRECTORIES = {Path(__file__).with_name(name) for name in ("system", "web_page")}
SLOW_MODULE = re.compile(r"^pytestmark = .*pytest\.mark\.slow\b", re.MULTILINE)
CLUSTER = os.environ.get("TEST_CLUSTER", "")
DEADLINE = float(os.environ.get("TEST_DEADLINE") or "inf")  # in seconds since 1970; see .ci/run
# These have make targets of their own, which name the programs that they need.
SEPARATE_SUITES = [
    Path(__file__).parent / name
    for name in ("access/keycloak_server.py", "agent/checks/kafka_broker.py", "cluster", "deploy", "engines")
]


def pytest_configure(config: pytest.Config) -> None:
    _select_tier(config)
    let_children_receive_signals()
    mark_children()
    gc.disable()  # until the tests are collected
    paths = [Path(argument.partition("::")[0]).absolute() for argument in config.args]
    if not all(any(map(path.is_relative_to, SEPARATE_SUITES)) for path in paths):
        reduce_path()


def _select_tier(config: pytest.Config) -> None:
    """Leave out slow tests, unless a path, a marker expression or TEST_EFFORT=full selects them."""
    has_path = config.args_source is pytest.Config.ArgsSource.ARGS
    if not (has_path or config.option.markexpr or os.environ.get("TEST_EFFORT") == "full"):
        config.option.markexpr = DEFAULT_TIER


def pytest_unconfigure() -> None:
    kill_children()


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Do not import the modules all of whose tests would be deselected."""
    if config.option.markexpr not in (DEFAULT_TIER, ENUMERATING_TIER) or not collection_path.match("test_*.py"):
        return None
    text = collection_path.read_text("utf-8")
    is_deselected = (
        SLOW_MODULE.search(text) if config.option.markexpr == DEFAULT_TIER else "mark.enumerates" not in text
    )
    return True if is_deselected else None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Run the longest tests first, so that both processes end at about the same time.

    On a cluster, run only the tests that use it.
    """
    _mark_later_cases_as_slow(items)
    if CLUSTER:
        config.hook.pytest_deselected(items=[item for item in items if not _uses_cluster(item)])
        items[:] = filter(_uses_cluster, items)
    items.sort(key=lambda item: (item.path != SLOWEST_FILE, SLOWEST_DIRECTORIES.isdisjoint(item.path.parents)))


def _mark_later_cases_as_slow(items: list[pytest.Item]) -> None:
    """Apply the mark `slow_after(count)`. Cases that are slow by themselves do not count."""
    case_counts = Counter()
    for item in items:
        marker = item.get_closest_marker("slow_after")
        if marker and not item.get_closest_marker("slow"):
            function = item.nodeid.partition("[")[0]
            case_counts[function] += 1
            if case_counts[function] > marker.args[0]:
                item.add_marker("slow")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup() -> None:
    if time.time() > DEADLINE:
        pytest.skip("not started before TEST_DEADLINE")


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop() -> None:
    os.environ.pop("TEST_DEADLINE", None)  # it does not apply to the sessions that tests start
    gc.freeze()  # otherwise each full collection visits all modules and tests
    gc.enable()


@pytest.hookimpl(trylast=True)  # after the report of coverage
def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    if config.option.durations is not None:
        report_time_by_directory(terminalreporter)
    report_omitted_tests(terminalreporter, is_default_tier=config.option.markexpr == DEFAULT_TIER)


@pytest.fixture(scope="session")
def clickhouse(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClickHouse]:
    """Return the server in TEST_CLICKHOUSE_URL, or start the real engine behind an HTTP server."""
    if url := os.environ.get("TEST_CLICKHOUSE_URL"):
        yield ClickHouse.parse(url)
        return
    with running_front(tmp_path_factory.mktemp("clickhouse")) as url:
        yield ClickHouse(url)


@pytest.fixture
def migrated_clickhouse(tmp_path: Path) -> Iterator[ClickHouse]:
    """Start a server whose database `default` has the schema. This is faster than a migration on `clickhouse`."""
    copy_schema(tmp_path / "clickhouse/engine", retention=True)
    with running_front(tmp_path / "clickhouse") as url:
        yield ClickHouse(url)


@pytest.fixture(scope="session")
def session_shards(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ShardServers]:
    with ShardServers(tmp_path_factory.mktemp("shards")) as servers:
        yield servers


@pytest.fixture
def shards(session_shards: ShardServers) -> ShardServers:
    """Return two running shards with empty tables. A test may kill the second one."""
    session_shards.reset()
    return session_shards


@pytest.fixture(params=["embedded", "server"])
def store_config(request: pytest.FixtureRequest, tmp_path: Path) -> StoreConfig:
    """Return the configuration of an empty database on each engine."""
    if request.param == "embedded":
        return StoreConfig(engine=EmbeddedConfig(path=tmp_path / "engine"))
    clickhouse: ClickHouse = request.getfixturevalue("clickhouse")
    return StoreConfig(engine=clickhouse.config(f"test_{secrets.token_hex(6)}"))


@pytest.fixture(scope="session")
def embedded_stores(request: pytest.FixtureRequest) -> EmbeddedStores | ClusterStores:
    """Return a factory for stores with the schema: `with embedded_stores.open(path) as store`.

    If TEST_CLUSTER is set, they are on a cluster instead.
    """
    if CLUSTER == "shards":
        servers: ShardServers = request.getfixturevalue("session_shards")
        return ClusterStores(servers.config, servers)
    return ClusterStores.parse(CLUSTER) if CLUSTER else EmbeddedStores()


@pytest.fixture(scope="session")
def open_shared_store(tmp_path_factory, embedded_stores):
    """Return a faster `embedded_stores.open` without a path, for tests that need neither its files nor a restart."""
    if CLUSTER:
        yield partial(embedded_stores.open, Path())
        return
    with SharedEngine(partial(tmp_path_factory.mktemp, "engine")).installed() as engine:
        yield engine.open


@pytest.fixture
def mount():
    """Return a function that mounts a memory disk: `mount(path, "size=4m")`. Skips the test without permission."""
    with ExitStack() as mounts:

        def mount_tmpfs(path, options):
            path.mkdir(parents=True, exist_ok=True)
            command = [require_program("mount"), "-t", "tmpfs", "-o", options, "tmpfs", path]
            process = subprocess.run(command, capture_output=True, text=True)
            if process.returncode:
                pytest.skip(f"no permission to mount: {process.stderr.strip()}")
            mounts.callback(subprocess.run, [require_program("umount"), "--lazy", path], check=True)

        yield mount_tmpfs


@pytest.fixture
def empty_store(store_config: StoreConfig) -> Iterator[Store]:
    """Return a store without tables."""
    with _create_database(store_config) as store:
        yield store


@pytest.fixture
def store(
    store_config: StoreConfig, embedded_stores: EmbeddedStores, request: pytest.FixtureRequest
) -> Iterator[Store]:
    """Return a store with empty tables."""
    if isinstance(store_config.engine, EmbeddedConfig):
        with embedded_stores.open(store_config.engine.path) as store:
            yield store
    else:
        store = request.getfixturevalue("server_store")
        truncate_tables(store)
        schema = _table_names(store)
        yield store
        for table in _table_names(store) - schema:
            store.command(f"DROP TABLE {table}")


@pytest.fixture(scope="session")
def server_store(clickhouse: ClickHouse) -> Iterator[Store]:
    """Return a store on the server, which tests share because the tables take a second of CPU to create."""
    with _create_database(StoreConfig(engine=clickhouse.config(f"test_{secrets.token_hex(6)}"))) as store:
        migrate(store)
        yield store


@contextmanager
def _create_database(config: StoreConfig) -> Iterator[Store]:
    with closing(open_store(config, create_database=True)) as store:
        yield store
        if isinstance(config.engine, ServerConfig):
            store.command(f"DROP DATABASE {config.engine.database}")


def _uses_cluster(item: pytest.Item) -> bool:
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    has_own_server = parameters.get("store_config") == "server"
    return (
        "embedded_stores" in item.fixturenames and not has_own_server and not item.get_closest_marker("not_on_cluster")
    )


def _table_names(store: Store) -> set[str]:
    return {row["name"] for row in store.rows("SHOW TABLES")}


@pytest.fixture(autouse=True)
def _reset_quiet_loggers():
    """Undo what the commands of earlier tests have done to this process: they make these loggers quiet."""
    for name in ("spanhouse_storage.damage.register", "spanhouse_storage.promotion"):
        logging.getLogger(name).setLevel(logging.NOTSET)
