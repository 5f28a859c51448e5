"""Starts in unusual environments succeed, or explain themselves in one line."""

import os
import pwd
import subprocess
import sys
from pathlib import Path

import pytest
from spanhouse_cli.commands import demo
from spanhouse_cli.errors import CommandError
from spanhouse_server.configuration.loading import load
from spanhouse_server.errors import ServerError
from spanhouse_server.start_checks import check_start

from tests.support.children import Child
from tests.support.command import FREE_PORTS, invoke_command, run_command, running_server

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
OTHER_USER = 43210
OPEN_ENGINE = """
import os, pathlib, sys, time
from spanhouse_storage import EmbeddedConfig
from spanhouse_storage.engine.embedded import EmbeddedEngine

if sys.argv[2] == "deleted":
    os.rmdir(os.getcwd())
engine = EmbeddedEngine(EmbeddedConfig(path=pathlib.Path(sys.argv[1])))
client = engine.client()
print(client.command("SELECT timezone()"), client.command("SELECT count() FROM system.macros"), time.strftime("%z"))
print(os.getcwd(), client.command("EXISTS TABLE invoices"))
engine.close()
"""


def check(data_dir):
    check_start(load({"data_dir": str(data_dir)}).settings, uses_data_dir=True)


def error_of(result):
    *log_lines, error = result.stderr.splitlines()
    assert result.returncode in (1, 2)
    assert all(" INFO " in line or " WARNING " in line for line in log_lines), result.stderr
    return error


@pytest.mark.slow
@pytest.mark.parametrize(
    ("state", "config", "zone", "offset"),
    [
        ("present", "<settings>a & b", "IST-5:30", "+0530"),
        ("present", "<clickhouse><macros><a>b</a></macros></clickhouse>", "<-03>3", "-0300"),
        ("deleted", "", ":/no/such/zone", "+0000"),
    ],
)
def test_engine_ignores_the_working_directory_and_the_time_zone(tmp_path, home, state, config, zone, offset):
    directory = tmp_path / "project"
    directory.mkdir()
    (home / ".clickhouse-local").mkdir()
    (home / ".clickhouse-local/config.xml").write_text("<unfinished")
    if config:
        (directory / "config.xml").write_text(config)
        (directory / "invoices").write_text("1,2\n")

    command = [sys.executable, "-c", OPEN_ENGINE, tmp_path / "engine", state]
    result = subprocess.run(command, cwd=directory, env={**os.environ, "TZ": zone}, capture_output=True, text=True)

    assert result.stdout.splitlines() == [f"UTC 0 {offset}", f"{directory if config else '/'} 0"], result.stderr


@pytest.mark.slow
def test_server_starts_with_a_time_zone_in_posix_syntax(tmp_path):
    with running_server("up", tmp_path / "data", TZ="NZST-12NZDT,M9.5.0,M4.1.0/3") as server:
        assert server.get_json("/api/v1/services")["services"] == []


@pytest.fixture
def without_account(monkeypatch):
    monkeypatch.delenv("HOME")
    monkeypatch.setattr(pwd, "getpwuid", {}.__getitem__)


@pytest.mark.usefixtures("without_account")
def test_user_without_a_home_directory_needs_only_a_data_directory(tmp_path):
    assert invoke_command("config").returncode == 0
    assert invoke_command("users", "list", f"--data-dir={tmp_path}").stderr.startswith(f"Error: {tmp_path} has no")
    assert "the home directory is unknown" in invoke_command("config", "--data-dir=~/data").stderr
    assert "~/a.yaml" in invoke_command("config", SPANHOUSE_CONFIG="~/a.yaml").stderr
    with pytest.raises(ServerError, match=r"no home directory .* --data-dir"):
        check_start(load({}).settings, uses_data_dir=True)
    check_start(load({}).settings, uses_data_dir=False)


def test_path_that_cannot_be_examined_is_named():
    result = invoke_command("config", f"--data-dir=/{'d' * 300}")

    assert result.returncode == 2
    assert "for data_dir: File name too long" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("name", ["engine", "log", "quarantine"])
def test_file_in_place_of_a_directory_is_named(tmp_path, name):
    (tmp_path / name).touch()

    assert f"{tmp_path / name} is not a directory" in error_of(run_command("up", f"--data-dir={tmp_path}", *FREE_PORTS))


@pytest.mark.slow
def test_directory_in_place_of_a_file_is_named(tmp_path):
    (tmp_path / "spanhouse.json").mkdir()

    error = error_of(run_command("up", f"--data-dir={tmp_path}", *FREE_PORTS))

    assert error.startswith(f"Error: cannot use {tmp_path}/spanhouse.json: ")


@pytest.mark.parametrize(
    ("name", "mode", "verb"),
    [("engine/part", 0o555, "write to"), ("engine/part/data.bin", 0, "read"), ("engine", 0, "read")],
)
def test_file_that_the_user_cannot_use_is_named(tmp_path, monkeypatch, name, mode, verb):
    (tmp_path / "engine/part").mkdir(parents=True)
    (tmp_path / "engine/part/data.bin").touch(0o444)
    if os.geteuid() == 0:  # root may do everything
        monkeypatch.setattr(os, "access", lambda path, bits: has_owner_permissions(Path(path), bits))
    check(tmp_path)

    (tmp_path / name).chmod(mode)
    with pytest.raises(ServerError, match=f"cannot {verb} {tmp_path / name}; .*chown -R"):
        check(tmp_path)
    (tmp_path / name).chmod(0o700)


def has_owner_permissions(path, bits):
    return path.exists() and (path.stat().st_mode >> 6) & bits == bits


@pytest.mark.slow
@needs_root
def test_root_does_not_start_on_the_data_of_another_user(home):
    (home / "engine").mkdir()
    for path in (home, home / "engine"):
        os.chown(path, OTHER_USER, OTHER_USER)

    error = error_of(run_command("up", f"--data-dir={home}", *FREE_PORTS))

    assert f"belongs to user {OTHER_USER}: run Spanhouse as that user, not as root" in error
    assert list(home.rglob("*")) == [home / "engine"]


@needs_root
def test_root_starts_and_restarts_on_an_empty_volume_of_another_user(home, caplog):
    os.chown(home, OTHER_USER, OTHER_USER)

    check(home)
    (home / "engine").mkdir()
    check(home)

    assert caplog.messages == [f"running as root in {home}, so its owner (user {OTHER_USER}) cannot use the new data"]


class SlowMachine:
    """A clock that advances by a second in each pause, and a server that uses CPU time until `busy_until`."""

    def __init__(self, monkeypatch, busy_until, on_second=lambda _: None):
        self.seconds, self._on_second = 0, on_second
        monkeypatch.setattr(demo, "time", self)
        monkeypatch.setattr(demo, "_cpu_ticks", lambda _: min(self.seconds, busy_until))

    def monotonic(self):
        return self.seconds

    def sleep(self, _):
        self.seconds += 1
        self._on_second(self.seconds)


@pytest.fixture
def child():
    with Child([sys.executable, "-c", "import sys; sys.stdin.read()"], stdin=subprocess.PIPE) as process:
        yield process


def test_demo_waits_for_a_slow_server_and_says_for_what(tmp_path, monkeypatch, capsys, child):
    files = {15: ("lock", f"{child.pid}\n"), 500: ("spanhouse.json", f'{{"pid": {child.pid}, "http": "h:1"}}')}
    SlowMachine(monkeypatch, 500, lambda now: now in files and (tmp_path / files[now][0]).write_text(files[now][1]))

    assert demo._wait_for_addresses(child, tmp_path)["http"] == "h:1"

    assert capsys.readouterr().out.splitlines()[:2] == [
        "Waiting for Spanhouse to load its code (10 s)",
        "Waiting for Spanhouse to open and prepare its database (20 s)",
    ]


def test_demo_gives_up_on_a_server_that_makes_no_progress(tmp_path, monkeypatch, child):
    machine = SlowMachine(monkeypatch, busy_until=100)

    with pytest.raises(CommandError, match="no progress for 60 s while it tried to load its code"):
        demo._wait_for_addresses(child, tmp_path)

    assert machine.seconds == 160


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_work_counts_as_progress():
    ticks, limit = demo._cpu_ticks(os.getpid()), os.times().user + 0.05
    while os.times().user < limit:
        pass

    assert demo._cpu_ticks(os.getpid()) != ticks
