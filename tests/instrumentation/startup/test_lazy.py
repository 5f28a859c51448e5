import json
from importlib import import_module
from pathlib import Path

import pytest
from opentelemetry.util._importlib_metadata import EntryPoint, entry_points
from spanhouse_instrumentation.launcher.inventory import list_instrumentations
from spanhouse_instrumentation.libraries import AT_START, MODULES
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.startup.lazy import instrument
from spanhouse_instrumentation.startup.patches import OWN_INSTRUMENTATIONS

from tests.instrumentation.running import environment, run

PROGRAMS = Path(__file__).parent / "programs"
SILENT = {"OTEL_TRACES_EXPORTER": "none", "OTEL_METRICS_EXPORTER": "none"}


def test_all_upstream_instrumentations_are_known():
    assert set() == set(entry_points(group="opentelemetry_instrumentor").names) - MODULES.keys() - AT_START


@pytest.mark.slow
def test_check_predicts_instrumentation_of_each_library(tmp_path):
    process = run(["python", str(PROGRAMS / "libraries.py")], tmp_path, environment(None, **SILENT))

    assert process.returncode == 0, process.stderr
    expected = {
        status.name: status.state
        for status in list_instrumentations(Settings(), {})
        if not status.reason.startswith("pip ")
    }
    actual = json.loads(process.stdout)
    names = actual.keys() - OWN_INSTRUMENTATIONS.keys()
    assert {name: expected[name] for name in names} == {name: actual[name] for name in names}


@pytest.mark.slow
def test_program_can_import_an_instrumentation_before_its_library(tmp_path):
    program = (
        "import opentelemetry.instrumentation.sqlite3, opentelemetry.instrumentation.flask, flask;"
        "print(flask.Flask.__name__, flask.Flask('shop')._is_instrumented_by_opentelemetry)"
    )
    process = run(["python", "-c", program], tmp_path, environment(None, **SILENT, OTEL_SERVICE_NAME="shop"))

    assert (process.stdout, process.stderr) == ("Flask True\n", "")


@pytest.mark.slow
def test_check_suggests_no_second_instrumentation_of_a_library():
    assert [status.state for status in list_instrumentations(Settings(), {}) if status.name == "openai"] == ["on"]


@pytest.mark.slow
def test_unused_libraries_are_not_imported(tmp_path):
    program = "import sys; print(*(name for name in sys.modules if name in ('flask', 'celery', 'grpc', 'requests')))"

    assert run(["python", "-c", program], tmp_path, environment(None, **SILENT)).stdout == "\n"


@pytest.mark.slow
def test_disabled_instrumentation_is_not_loaded(tmp_path):
    program = "import flask, jinja2; print(type(flask.Flask.__init__).__name__, type(jinja2.Template.render).__name__)"
    variables = environment(None, **SILENT, OTEL_PYTHON_DISABLED_INSTRUMENTATIONS="flask, sqlite3")

    assert run(["python", "-c", program], tmp_path, variables).stdout == "function BoundFunctionWrapper\n"


SHARED_MODULE = """
from opentelemetry.util._importlib_metadata import EntryPoint
from spanhouse_instrumentation.startup.lazy import instrument

# This simulates that the module imports another library, whose instrumentation is in the same module.
instrument(EntryPoint("second", "shared_module:Second", "opentelemetry_instrumentor"))
done = []


class First:
    def instrument(self, **_: object) -> None:
        done.append(type(self).__name__)


class Second(First):
    pass
"""


def test_two_instrumentations_in_one_module_are_loaded(tmp_path, monkeypatch):
    (tmp_path / "shared_module.py").write_text(SHARED_MODULE)
    monkeypatch.syspath_prepend(tmp_path)

    instrument(EntryPoint("first", "shared_module:First", "opentelemetry_instrumentor"))

    assert import_module("shared_module").done == ["First", "Second"]


def test_unknown_instrumentation_without_library_is_ignored(caplog):
    instrument(EntryPoint("unheard_of", "no_such_module:Instrumentor", "opentelemetry_instrumentor"))
    assert caplog.messages == []

    instrument(EntryPoint("flask", "no_such_module:Instrumentor", "opentelemetry_instrumentor"))
    assert "flask is not instrumented: ModuleNotFoundError" in caplog.text
