import subprocess
import sys
from pathlib import Path

import pytest

from tests.instrumentation.running import environment

pytestmark = pytest.mark.slow

PROGRAM = """
import flask
from opentelemetry import trace
from opentelemetry.propagate import get_global_textmap
resource = trace.get_tracer_provider().resource
is_traced = flask.Flask("shop")._is_instrumented_by_opentelemetry
print(resource.attributes["telemetry.distro.name"], is_traced, type(get_global_textmap()).__name__)
"""


def test_opentelemetry_instrument_loads_distro_and_configurator():
    command = [str(Path(sys.executable).with_name("opentelemetry-instrument")), "python", "-c", PROGRAM]
    variables = environment(None, OTEL_TRACES_EXPORTER="none", OTEL_METRICS_EXPORTER="none")
    variables |= {"OTEL_PYTHON_DISTRO": "spanhouse", "OTEL_PYTHON_CONFIGURATOR": "spanhouse"}

    process = subprocess.run(command, env=variables, capture_output=True, text=True)

    assert process.stdout == "spanhouse-instrumentation True MultiFormatPropagator\n", process.stderr
