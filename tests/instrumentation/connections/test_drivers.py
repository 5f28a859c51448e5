"""Each program prints the same with and without tracing, and its cases have the spans that they name."""

import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, run
from tests.support.polling import eventually
from tests.support.ports import free_port
from tests.support.programs import MACHINE_PATH, require_program

HERE = Path(__file__).parent


@pytest.fixture
def drivers():
    return create_environment(HERE / "requirements.txt")


@contextmanager
def database_server(command, ready_message, folder, **options):
    log = folder / "server.log"
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output, **options) as server:
        try:
            eventually(lambda: server.poll() is not None or ready_message in log.read_text())
            assert server.poll() is None, log.read_text()
            yield
        finally:
            server.terminate()


def check_cases(program, binaries, folder, port=None):
    command = [str(binaries / "python"), str(HERE / "programs" / program), str(port)]
    plain = subprocess.run(command, cwd=folder, env=environment(), capture_output=True, text=True, check=False)
    assert plain.returncode == 0, plain.stderr
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="shop", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        traced = run(command, folder, variables, launcher=binaries / "spanhouse-run")

    assert traced.stderr == plain.stderr
    assert traced.stdout == plain.stdout
    cases = [entry for entry in sink.spans if "expected" in entry.attributes]
    statements = [entry for entry in sink.spans if entry.span.parent_span_id and entry.span.name != "connect"]
    assert cases
    for case in cases:
        children = [entry for entry in statements if entry.span.trace_id == case.span.trace_id]
        assert ",".join(entry.span.name for entry in children) == case.attributes["expected"], case.span.name
        for entry in children:
            # OpenTelemetry's `instrument_connection` leaves out the address.
            if entry.attributes["db.system.name"] != "sqlite" and "by the program" not in case.span.name:
                assert entry.attributes["server.port"] == port, case.span.name


def test_sqlite_behaves_the_same(tmp_path):
    check_cases("sqlite_cases.py", Path(sys.executable).parent, tmp_path)


@pytest.mark.slow
@pytest.mark.packaging
def test_postgresql_drivers_behave_the_same(drivers, tmp_path):
    # Debian keeps these programs outside of the PATH.
    binaries = max(Path("/usr/lib/postgresql").glob("*/bin"), default=None) or Path()
    require_program(str(binaries / "initdb"))
    if not binaries.is_absolute():
        binaries = Path(shutil.which("initdb", path=MACHINE_PATH)).parent
    port = free_port()
    with tempfile.TemporaryDirectory(dir="/tmp") as data:
        options = {"cwd": data}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            options["user"] = "nobody"
            shutil.chown(data, "nobody")
        initdb = [binaries / "initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-A", "trust", "-U", "postgres", data]
        subprocess.run(initdb, check=True, **options)
        command = [binaries / "postgres", "-D", data, "-h", "127.0.0.1", "-p", str(port), "-k", data]
        with database_server(command, "ready to accept connections", tmp_path, **options):
            check_cases("postgresql_cases.py", drivers, tmp_path, port)


@pytest.mark.slow
@pytest.mark.packaging
def test_mysql_drivers_behave_the_same(drivers, tmp_path):
    port = free_port()
    (tmp_path / "data/shop").mkdir(parents=True)
    command = [require_program("/usr/sbin/mariadbd"), "--no-defaults", "--skip-grant-tables", "--user=root"]
    command += [f"--datadir={tmp_path / 'data'}", "--socket=socket", "--bind-address=127.0.0.1", f"--port={port}"]
    with database_server([*command, "--innodb-log-file-size=4M"], "ready for connections", tmp_path):
        check_cases("mysql_cases.py", drivers, tmp_path, port)


@pytest.mark.slow
@pytest.mark.packaging
def test_redis_behaves_the_same(drivers, tmp_path):
    port = free_port()
    command = [require_program("redis-server"), "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
    command += ["--rename-command", "TYPE", "FT.SEARCH"]  # instead of the search module
    with database_server(command, "Ready to accept connections", tmp_path, cwd=tmp_path):
        check_cases("redis_cases.py", drivers, tmp_path, port)


@pytest.mark.slow
@pytest.mark.packaging
def test_program_can_instrument_sqlalchemy_without_greenlet(drivers, tmp_path):
    program = (
        "from opentelemetry.instrumentation.sqlalchemy import SQLAlchemyInstrumentor, sqlalchemy;"
        "engine = sqlalchemy.create_engine('sqlite://');"
        "SQLAlchemyInstrumentor().instrument(engine=engine);"
        "engine.connect().exec_driver_sql('SELECT 1')"
    )
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="shop", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run([drivers / "python", "-c", program], tmp_path, variables, launcher=drivers / "spanhouse-run")

    assert process.stderr == ""
    assert [entry.span.name for entry in sink.spans if "sqlalchemy" in entry.scope] == ["SELECT"]
