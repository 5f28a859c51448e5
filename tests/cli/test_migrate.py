import secrets
from contextlib import closing

import pytest
from spanhouse_storage import DataDirectory, StoreConfig, open_store
from spanhouse_storage.versions import SCHEMA_VERSION

from tests.support.command import run_command

UP_TO_DATE = f"The schema is up to date (version {SCHEMA_VERSION})."


@pytest.fixture(params=["embedded", "server"])
def store_flags(request, tmp_path):
    """Return the flags for an empty database on each engine."""
    if request.param == "embedded":
        yield [f"--data-dir={tmp_path}/data"]
        return
    clickhouse = request.getfixturevalue("clickhouse")
    database = f"test_{secrets.token_hex(6)}"
    yield clickhouse.flags(database, tmp_path)
    with closing(open_store(StoreConfig(engine=clickhouse.config()))) as store:
        store.command(f"DROP DATABASE {database}")


@pytest.mark.slow
def test_schema_is_created_once(store_flags):
    check = run_command("migrate", *store_flags, "--check")
    assert (check.returncode, check.stdout) == (1, "")
    assert "no Spanhouse schema yet" in check.stderr
    assert run_command("migrate", *store_flags).stdout.splitlines() == [UP_TO_DATE]
    for arguments in ([], ["--check"]):
        repeated = run_command("migrate", *store_flags, *arguments)
        assert (repeated.returncode, repeated.stdout.splitlines()) == (0, [UP_TO_DATE])


def test_check_creates_no_files(tmp_path):
    for data_dir in (tmp_path / "absent", tmp_path):
        files = sorted(data_dir.rglob("*"))
        result = run_command("migrate", "--check", f"--data-dir={data_dir}")
        error = f"Error: there is no Spanhouse schema yet: {data_dir} has no data\n"
        assert (result.returncode, result.stderr) == (1, error)
        assert (sorted(data_dir.rglob("*")), (tmp_path / "absent").exists()) == (files, False)


def test_data_dir_of_a_running_server_is_rejected(tmp_path):
    directory = DataDirectory(tmp_path / "data")
    directory.lock()
    result = run_command("migrate", f"--data-dir={directory.path}")
    directory.unlock()
    assert (result.returncode, "Traceback" in result.stderr) == (1, False)
    assert "is in use by another Spanhouse" in result.stderr
