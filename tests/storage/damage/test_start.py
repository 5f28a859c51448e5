"""The start of the embedded engine on a damaged or copied directory."""

import asyncio
import shutil
import time
from collections import Counter
from contextlib import closing

import pytest
from spanhouse_server.maintenance.verification import VerificationRequest, verify
from spanhouse_storage import DataDirectory, EmbeddedConfig, StoreConfig, StoreError, check_schema, migrate, open_store
from spanhouse_storage.damage.links import restore_links
from spanhouse_storage.damage.parts import Damage, Part
from spanhouse_storage.damage.table_files import repair_definitions
from spanhouse_storage.errors import AccessDamaged
from spanhouse_storage.versions import SCHEMA_VERSION

from tests.support.command import invoke_command
from tests.support.damage import WAYS, active_parts, damage, largest_file, table_directory

pytestmark = pytest.mark.not_on_cluster

DAY = 86_400
MIDNIGHT = int(time.time()) // DAY * DAY - 2 * DAY
COUNT = "SELECT count() AS count FROM logs"


def insert_logs(store, start, count):
    store.command(f"INSERT INTO logs (ts, body) SELECT toDateTime({start} + number), 'text' FROM numbers({count})")


@pytest.fixture(scope="module")
def original(embedded_stores, tmp_path_factory):
    """Return an engine with 30 log records on one day, and 5 on the next, whose part is merged from two."""
    engine = tmp_path_factory.mktemp("original") / "engine"
    with embedded_stores.open(engine) as store:
        insert_logs(store, MIDNIGHT - 100, 30)
        insert_logs(store, MIDNIGHT + 10, 2)
        insert_logs(store, MIDNIGHT + 20, 3)
        store.command(f"OPTIMIZE TABLE logs PARTITION ID '{time.strftime('%Y%m%d', time.gmtime(MIDNIGHT))}'")
        store.command("INSERT INTO access_tokens (hash, expires_at, revoked_at) VALUES ('a', 4000000000000, 1)")
    return engine


@pytest.fixture
def engine(original, tmp_path):
    return shutil.copytree(original, tmp_path / "engine", symlinks=True)


def open_engine(engine):
    return closing(open_store(StoreConfig(engine=EmbeddedConfig(path=engine))))


def crash(engine):
    """Remove what only a regular stop leaves."""
    (engine / "inventory.json").unlink()


def summarize(store):
    return [(each.part.table, each.state, each.part.rows, each.part.time_range) for each in store.damage.entries]


@pytest.mark.slow
@pytest.mark.parametrize(("lost_file", "state"), [("count.txt", "set_aside"), ("", "missing")])
def test_lost_part_is_reported_with_its_rows_and_times_at_each_start(engine, caplog, lost_file, state):
    part = active_parts(engine, "logs")[0]
    (part / lost_file).unlink() if lost_file else shutil.rmtree(part)

    for _ in range(2):
        caplog.clear()
        with open_engine(engine) as store:
            assert summarize(store) == [("logs", state, 30, (MIDNIGHT - 100, MIDNIGHT - 71))]
        assert f"the part {part.name} of the table logs, with 30 rows from" in caplog.text


@pytest.mark.slow
def test_report_ends_when_an_incomplete_copy_is_completed(original, engine):
    part = active_parts(engine, "access_tokens")[0]
    shutil.rmtree(part)
    with pytest.raises(AccessDamaged):
        open_engine(engine)

    shutil.copytree(original / part.relative_to(engine), part)

    with open_engine(engine) as store:
        assert summarize(store) == []


@pytest.mark.slow
def test_after_a_crash_the_files_of_the_part_tell_its_rows_and_its_day(engine):
    crash(engine)
    damage(largest_file(active_parts(engine, "logs")[0]), "cut")

    with open_engine(engine) as store:
        assert summarize(store) == [("logs", "set_aside", 30, (MIDNIGHT - DAY, MIDNIGHT - 1))]


@pytest.mark.slow
@pytest.mark.parametrize(("sources", "state", "count"), [(2, "replaced", 35), (1, "set_aside", 32)])
def test_merged_part_is_only_no_loss_if_all_its_sources_remain(engine, sources, state, count):
    merged = active_parts(engine, "logs")[1]
    for source in sorted(set(merged.parent.glob(f"{merged.name[:8]}_*")) - {merged})[sources:]:
        shutil.rmtree(source)
    damage(largest_file(merged), "emptied")

    with open_engine(engine) as store:
        assert [each.state for each in store.damage.entries] == [state]
        assert store.rows(COUNT) == [{"count": count}]


@pytest.mark.slow
def test_inventory_of_an_earlier_stop_reports_no_deleted_parts(engine):
    inventory = (engine / "inventory.json").read_bytes()
    with open_engine(engine) as store:
        assert not (engine / "inventory.json").exists()
        store.command("TRUNCATE TABLE logs")
        store.command("INSERT INTO leases (name) VALUES ('new')")
    for part in table_directory(engine, "logs").glob("2*"):
        shutil.rmtree(part)
    (engine / "inventory.json").write_bytes(inventory)  # an earlier version leaves it as it is

    with open_engine(engine) as store:
        assert summarize(store) == []


@pytest.mark.slow
def test_missing_revocation_stops_each_start_also_after_a_crash(engine):
    crash(engine)
    shutil.rmtree(active_parts(engine, "access_tokens")[0])

    for _ in range(2):
        with pytest.raises(AccessDamaged, match=r"access_tokens, with 1 row, is missing.*verify --repair"):
            open_engine(engine)


@pytest.mark.slow
def test_unreadable_revocation_that_is_removed_by_hand_stays_a_loss(engine):
    def check():
        with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=engine)), for_repair=True)) as store:
            asyncio.run(verify(VerificationRequest(), store, print))
            return [entry.state for entry in store.damage.entries]

    part = active_parts(engine, "access_tokens")[0]
    damage(largest_file(part), "zeroed")
    assert check() == ["unreadable"]

    shutil.rmtree(part)

    assert check() == ["missing"]
    with pytest.raises(AccessDamaged):
        open_engine(engine)


@pytest.mark.slow
def test_files_without_rows_are_repaired(engine, caplog):
    definitions = sorted((engine / "metadata/default").glob("log*.sql"))[: len(WAYS)]
    texts = [path.read_text() for path in definitions]
    for path, way in zip(definitions, WAYS, strict=True):
        damage(path, way)
    directory = table_directory(engine, "logs")
    damage(directory / "format_version.txt", "zeroed", 0)
    (directory / "mutation_7.txt").write_text("format version: 1\ncreate time: 2026-01-01 00:00:00\ncommands: (DEL")

    with open_engine(engine) as store:
        assert store.rows(COUNT) == [{"count": 35}]

    assert [path.read_text() for path in definitions] == texts
    assert [path.name for path in (*definitions, directory / "mutation_7.txt") if path.name not in caplog.text] == []


@pytest.mark.slow
def test_intact_mutations_stay(engine):
    with open_engine(engine) as store:
        store.command("DELETE FROM logs WHERE body = 'line\nbreak, \\0 and ü'")
    mutations = sorted(engine.glob("store/*/*/mutation_*.txt"))

    with open_engine(engine):
        assert sorted(engine.glob("store/*/*/mutation_*.txt")) == mutations


@pytest.mark.slow
@pytest.mark.parametrize("way", ["cut", "zeroed", "emptied"])
def test_damaged_definition_without_a_copy_is_named(engine, way):
    damage(engine / "metadata/default/logs.sql", way)

    with pytest.raises(StoreError, match=r"metadata/default/logs\.sql is damaged; restore a backup"):
        repair_definitions(engine, {})


@pytest.mark.slow
def test_failed_start_names_the_table_in_one_line(engine, capfd):
    definition = engine / "metadata/default/logs.sql"
    definition.write_text(definition.read_text().replace("MergeTree", "MergeTrxe"))

    with pytest.raises(
        StoreError, match=r"/logs\.sql is damaged \(Unknown table engine MergeTrxe\); restore a backup$"
    ):
        open_engine(engine)
    assert capfd.readouterr().err == ""


@pytest.mark.slow
def test_files_of_file_managers_and_empty_versions_are_no_damage(engine):
    part = active_parts(engine, "logs")[0]
    for directory in (part, part.parent / "deduplication_logs", engine / "metadata/default"):
        for name in (".DS_Store", "._logs.sql"):
            (directory / name).write_bytes(b"\0\5\x16\7")
    damage(part / "metadata_version.txt", "emptied")

    with open_engine(engine) as store:
        asyncio.run(verify(VerificationRequest(), store, print))
        assert (store.rows(COUNT), summarize(store)) == ([{"count": 35}], [])

        (part / "data.bin.bak").write_text("copy")
        with pytest.raises(StoreError, match=r"has the foreign file data\.bin\.bak"):
            asyncio.run(verify(VerificationRequest(), store, print))
        assert summarize(store) == []

    (part.parent / "deduplication_logs/notes").touch()
    with pytest.raises(StoreError, match="deduplication_logs/notes does not belong"):
        open_engine(engine)


@pytest.mark.slow
def test_many_empty_parts_neither_stop_the_start_nor_hide_a_missing_one(engine):
    part = active_parts(engine, "logs")[0]
    shutil.rmtree(part)
    for number in range(500, 620):
        (empty := part.with_name(f"{part.name[:8]}_{number}_{number}_0")).mkdir()
        (empty / "checksums.txt").touch()

    with open_engine(engine) as store:
        assert Counter(each.state for each in store.damage.entries) == {"set_aside": 120, "missing": 1}


@pytest.mark.slow
def test_part_that_is_moved_back_is_not_reported(engine):
    crash(engine)
    part = active_parts(engine, "logs")[0]
    content = largest_file(part).read_bytes()
    damage(file := largest_file(part), "cut")
    with open_engine(engine) as store:
        (entry,) = store.damage.entries
    (part.parent / "detached" / entry.directory).rename(part)
    file.write_bytes(content)

    with open_engine(engine) as store:
        assert (store.rows(COUNT), summarize(store)) == ([{"count": 35}], [])


@pytest.mark.slow
def test_part_that_is_lost_again_after_it_was_copied_back_is_a_loss(engine):
    part = active_parts(engine, "access_tokens")[0]
    file, content = largest_file(part), largest_file(part).read_bytes()
    damage(file, "cut")
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=engine)), for_repair=True)) as store:
        (entry,) = store.damage.entries
    shutil.copytree(part.parent / "detached" / entry.directory, part)
    file.write_bytes(content)
    with open_engine(engine) as store:
        assert [entry.state for entry in store.damage.entries] == ["replaced"]

    shutil.rmtree(part)

    with pytest.raises(AccessDamaged):
        open_engine(engine)


@pytest.mark.slow
@pytest.mark.parametrize("has_crashed", [False, True])
def test_new_part_with_the_name_of_a_lost_one_does_not_end_its_report(engine, has_crashed):
    with open_engine(engine) as store:
        store.command("INSERT INTO documents (tenant) VALUES ('a')")
    if has_crashed:
        crash(engine)
    (part,) = active_parts(engine, "documents")
    damage(largest_file(part), "cut")
    with open_engine(engine) as store:
        store.command("INSERT INTO documents (tenant) VALUES ('b')")
    assert active_parts(engine, "documents") == [part]

    with open_engine(engine) as store:
        assert summarize(store) == [("documents", "set_aside", 1, None)]


@pytest.mark.slow
def test_part_of_any_size_is_set_aside(engine):
    with largest_file(active_parts(engine, "logs")[0]).open("r+b") as file:
        file.truncate(2 << 30)

    with open_engine(engine) as store:
        assert [each.state for each in store.damage.entries] == ["set_aside"]


@pytest.mark.slow
def test_missing_view_without_a_copy_is_named(engine):
    crash(engine)
    (engine / "metadata/default/all_spans.sql").unlink()

    with open_engine(engine) as store, pytest.raises(StoreError, match=r"all_spans\.sql, is missing"):
        migrate(store)


@pytest.mark.slow
def test_migrations_after_a_lost_record_run_again(engine):
    with open_engine(engine) as store:
        views = "SELECT name, as_select, sorting_key FROM system.tables WHERE database = currentDatabase() ORDER BY 1"
        before = store.rows(views)
        store.command("TRUNCATE TABLE schema_migrations")
        migrate(store)
        assert store.rows(COUNT) == [{"count": 35}]
        check_schema(store)
        assert store.rows(views) == before


def copy_without_links(source, target):
    shutil.copytree(source, target, symlinks=True)
    for link in [path for path in target.rglob("*") if path.is_symlink()]:
        link.unlink()


@pytest.mark.slow
@pytest.mark.parametrize("copy", [copy_without_links, shutil.copytree], ids=["rsync -r", "cp -rL"])
def test_copy_without_links_opens_completely_and_keeps_no_second_copy(original, tmp_path, copy):
    copy(original, tmp_path / "engine")

    with open_engine(tmp_path / "engine") as store:
        assert (store.rows(COUNT), migrate(store), summarize(store)) == ([{"count": 35}], SCHEMA_VERSION, [])

    assert all(path.is_symlink() for path in (tmp_path / "engine/data/default").iterdir())


def test_interrupted_copy_with_followed_links_is_refused_unchanged(original, tmp_path):
    engine = shutil.copytree(original, tmp_path / "engine")
    shutil.rmtree(active_parts(engine, "logs")[0])
    files = set(engine.rglob("*"))

    with pytest.raises(StoreError, match=r"data/default/logs should be a symbolic link.*cp -a"):
        restore_links(engine)
    assert set(engine.rglob("*")) == files


def test_link_is_not_guessed_among_two_databases(engine, caplog):
    shutil.copytree(engine / "metadata/default", engine / "store/000/000-other")
    restore_links(engine)
    assert "000-other is a second database" in caplog.text

    (engine / "metadata/default").unlink()
    with pytest.raises(StoreError, match="one of the databases store/000/000-other and store/"):
        restore_links(engine)


def test_directory_that_had_a_database_needs_it(engine):
    data = DataDirectory(engine.parent)
    data.engine_marker.touch()
    data.require_database()

    shutil.rmtree(engine)
    engine.mkdir()  # as an empty mount point
    data.promotion.mkdir()  # of a move that has not switched yet
    with pytest.raises(StoreError, match=r"the database in .* is missing"):
        data.require_database()
    for command in (("migrate",), ("promote",), ("tokens", "add", "new", "--role=viewer")):
        assert "is missing" in invoke_command(*command, f"--data-dir={data.path}").stderr
    assert not list(engine.iterdir())


@pytest.mark.parametrize(
    ("part", "hours"),
    [
        (Part("logs", "20240229_1_1_0", first=1709200000, last=1709200100), range(-1, 2)),
        (Part("red_1d", "2024_1_1_0", first=1709200000, last=1709200100), range(-24, 25)),
        (Part("resources", "all_1_1_0"), range(-30, 30)),
        (Part("documents", "all_1_1_0"), ()),
    ],
    ids=lambda value: getattr(value, "table", ""),
)
def test_loss_affects_the_times_that_its_rows_describe(part, hours):
    starts = {hour: 1709200000 + hour * 3600 for hour in range(-30, 30)}

    assert [hour for hour, start in starts.items() if Damage(part, "missing").affects(start, start + 60)] == list(hours)
    assert not Damage(part, "replaced").affects(0, 2**32)
