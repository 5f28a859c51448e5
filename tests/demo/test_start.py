import os
import socket
import subprocess
import sys
from pathlib import Path

import click
import pytest
import spanhouse_demo
from spanhouse_demo import DemoOptions, console
from spanhouse_demo.rundir import Tally

MODULE = [sys.executable, "-m", "spanhouse_demo"]


def run(*command, **environment):
    return subprocess.run(command, env={**os.environ, **environment}, capture_output=True, text=True, check=False)


@pytest.mark.slow
def test_missing_endpoint_is_reported_with_a_hint(sink):
    with socket.socket() as closed_socket:
        closed_socket.bind(("127.0.0.1", 0))  # bound, but nobody listens
        url = f"http://127.0.0.1:{closed_socket.getsockname()[1]}"
        result = run(*MODULE, "--otlp-grpc-url", sink.grpc_url, "--otlp-http-url", url)

    assert result.returncode == 1
    assert f"Error: no OTLP endpoint answers at {url}. Start Spanhouse first: spanhouse up\n" == result.stderr
    assert sink.spans == []


@pytest.mark.slow
def test_url_without_port_is_rejected():
    result = run(*MODULE, "--otlp-http-url", "localhost:4318")

    assert result.returncode == 2
    assert "'localhost:4318' is not an OTLP endpoint, expected a URL such as http://127.0.0.1:4317" in result.stderr


@pytest.mark.slow
def test_missing_extra_is_reported_with_a_hint(tmp_path):
    for package in (click, spanhouse_demo):
        source = Path(str(package.__file__)).parent
        (tmp_path / source.name).symlink_to(source)

    result = run(sys.executable, "-S", "-m", "spanhouse_demo", PYTHONPATH=str(tmp_path))

    assert result.returncode == 1
    assert "pip install '.[demo]' in the source of Spanhouse" in result.stderr
    assert "flask" in result.stderr


@pytest.mark.slow
def test_help_names_the_options():
    result = run(*MODULE, "--help")

    assert result.returncode == 0
    for option in ("--otlp-grpc-url", "--otlp-http-url", "--ui-url", "--rate", "--journeys", "--seed"):
        assert option in result.stdout


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"rate": 0.0}, "rate is 0.0: it must be more than 0 and at most 100 journeys per second"),
        ({"journeys": 0}, "journeys is 0: it must be 1 or more"),
        ({"ready_timeout": -1.0}, r"ready_timeout is -1.0: it must be more than 0 seconds"),
        ({"fault": "shopper"}, "fault is 'shopper': it must be one of storefront, catalog, cart, checkout, payment, "),
        ({"fault": "cart,slow"}, "fault is 'slow': it must be one of .* slow-statement, lagging-queue"),
        ({"fault": "cart", "fault_after": -1.0}, "fault_after is -1.0: it must be 0 seconds or more"),
        ({"fault": "cart", "fault_for": float("nan")}, "fault_for is nan: it must be more than 0 seconds"),
        ({"fault_after": 60.0}, "fault_after and fault_for need a fault"),
    ],
)
def test_invalid_options_are_rejected(values, message):
    with pytest.raises(ValueError, match=message):
        DemoOptions(**values)  # type: ignore[arg-type]  # on purpose


def test_run_without_journeys_is_reported(capsys):
    console.print_result(Tally())

    assert capsys.readouterr().out == "The shop is closed before any journey was made.\n"
