"""What commands import, which decides how soon they start."""

import os
import subprocess
import sys
import time

import pytest

from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

SERVER_MODULES = {"spanhouse_server.server", "spanhouse_query", "spanhouse_collector", "spanhouse_alerting", "pydantic"}
ENGINE_MODULES = {"spanhouse_storage", "clickhouse_connect", "chdb", "numpy"}
SIGN_IN_MODULES = {"authlib", "joserfc"}
TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
ON_DEMAND_MODULES = {"httpx2", *SIGN_IN_MODULES}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server("up", tmp_path_factory.mktemp("imports") / "data", "--no-self-tracing") as server:
        server.export(request({"web": [span(trace_id=bytes.fromhex(TRACE_ID), start=time.time_ns())]}))
        eventually(lambda: server.get(f"/api/v1/traces/{TRACE_ID}")[0] == 200)
        yield server


@pytest.mark.parametrize(
    "arguments",
    [
        ["status"],
        ["logs", "--tenant=shop"],
        ["alerts", "list"],
        ["analyze"],
        ["services"],
        ["traces"],
        ["trace", TRACE_ID],
    ],
    ids=" ".join,
)
def test_client_imports_neither_the_server_nor_the_engine(server, arguments):
    command = [sys.executable, "-X", "importtime", "-m", "spanhouse_cli", *arguments, f"--data-dir={server.data_dir}"]
    output = subprocess.run(command, capture_output=True, text=True, check=True).stderr
    imports = {line.split()[-1] for line in output.splitlines() if line.startswith("import time:")}

    assert "click" in imports
    assert imports & (SERVER_MODULES | ENGINE_MODULES | SIGN_IN_MODULES | {"rich"}) == set()


def test_server_that_calls_nobody_imports_no_http_client(tmp_path):
    with running_server("up", tmp_path / "data", "--no-local-agent", cold=True, PYTHONPROFILEIMPORTTIME="1") as server:
        imports = {line.split()[-1] for line in server.log.splitlines() if line.startswith("import time:")}

    assert "starlette" in imports
    assert imports & ON_DEMAND_MODULES == set()


@pytest.mark.parametrize(("variables", "threads"), [({}, "1"), ({"OPENBLAS_NUM_THREADS": "3"}, "3")])
def test_settings_for_imports_end_with_the_imports(variables, threads):
    program = (
        "import gc, os\nfrom spanhouse_server.process_tuning import cheap_imports\n"
        "def show(): print(gc.isenabled(), os.environ.get('OPENBLAS_NUM_THREADS'))\n"
        "with cheap_imports(): show()\nshow()"
    )
    environment = {name: value for name, value in os.environ.items() if name != "OPENBLAS_NUM_THREADS"} | variables
    output = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True).stdout

    assert output.splitlines() == [f"False {threads}", f"True {variables.get('OPENBLAS_NUM_THREADS')}"]


def test_all_modules_and_models_of_the_server_load():
    program = """
import importlib, pkgutil
from spanhouse_runtime.config_file import Section
from spanhouse_server.process_tuning import cheap_imports
from spanhouse_storage.engine.chdb_import import import_chdb

def build(model):
    model.model_rebuild()
    for subclass in model.__subclasses__():
        build(subclass)

import_chdb()
with cheap_imports():
    for name in ("server", "storage", "collector", "query", "detection", "alerting", "monitors"):
        package = importlib.import_module(f"spanhouse_{name}")
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            importlib.import_module(module.name)
build(Section)
"""
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)

    assert result.returncode == 0, result.stderr
