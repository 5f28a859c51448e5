import json
import re
import signal
from contextlib import closing
from socket import create_server

import psutil
import pytest
from spanhouse_demo import console
from spanhouse_demo.fault import FAULTS

from tests.support.command import FREE_PORTS, invoke_command, run_command, running_command
from tests.support.polling import eventually
from tests.support.ports import free_port


@pytest.fixture(autouse=True)
def temporary_dir(tmp_path, monkeypatch):
    """Return the directory in which programs create temporary files."""
    path = tmp_path / "tmp"
    path.mkdir()
    monkeypatch.setenv("TMPDIR", str(path))
    return path


@pytest.mark.slow
def test_missing_server_is_reported():
    address = f"127.0.0.1:{free_port()}"
    result = run_command("demo", f"--otlp-grpc={address}", f"--otlp-http={address}")
    assert (result.returncode, "Traceback" in result.stderr) == (1, False)
    assert f"no OTLP endpoint answers at http://{address}" in result.stderr


@pytest.mark.slow
def test_unused_data_dir_does_not_lead_to_another_server(tmp_path):
    result = run_command("demo", f"--data-dir={tmp_path}/absent")
    assert result.returncode == 1
    assert result.stderr.startswith(f"Error: no Spanhouse runs on {tmp_path}/absent")


@pytest.mark.slow
def test_address_flags_override_the_server_on_the_data_dir(tmp_path):
    (tmp_path / "spanhouse.json").write_text(json.dumps({"pid": 1, "tls_cert": "/somewhere.pem"}))
    address = f"127.0.0.1:{free_port()}"
    flags = [f"--{name}={address}" for name in ("otlp-grpc", "otlp-http", "http")]
    assert "requires it" in run_command("demo", f"--data-dir={tmp_path}", *flags[:1]).stderr
    assert (
        f"no OTLP endpoint answers at http://{address}" in run_command("demo", f"--data-dir={tmp_path}", *flags).stderr
    )


def test_address_of_a_running_server_has_its_path_prefix(tmp_path, monkeypatch):
    monkeypatch.setattr("spanhouse_demo.run", lambda options: print(options.ui_url))
    content = {"pid": 1, "http": "127.0.0.1:1", "public_url": "https://ops.example.org/spanhouse"}
    (tmp_path / "spanhouse.json").write_text(json.dumps(content))
    assert invoke_command("demo", f"--data-dir={tmp_path}").stdout == "http://127.0.0.1:1/spanhouse\n"
    assert invoke_command("demo", f"--data-dir={tmp_path}", "--http=127.0.0.1:2").stdout == "http://127.0.0.1:2\n"


def test_links_open_the_tenant_of_the_shop(tmp_path, monkeypatch):
    def print_links(options):
        console.print_address(options)
        console.print_fault_end(options, opened=1, began=2, ended=3)

    monkeypatch.setattr("spanhouse_demo.run", print_links)
    content = {"pid": 1, "http": "127.0.0.1:1", "tenant_attribute": "deployment.environment.name"}
    (tmp_path / "spanhouse.json").write_text(json.dumps(content))
    output = invoke_command("demo", f"--data-dir={tmp_path}", "--fault=cart", "--fault-after=1").stdout
    assert "Look at http://127.0.0.1:1/?tenant=demo\n" in output
    assert output.endswith("&baseline_to=2&tenant=demo\n")


@pytest.mark.slow
def test_invalid_rate_is_reported():
    result = run_command("demo", "--rate=0")
    assert (result.returncode, "Traceback" in result.stderr) == (2, False)
    assert "rate is 0" in result.stderr


def test_help_describes_each_fault():
    text = " ".join(invoke_command("demo", "--help").stdout.split())
    outages = [name for name, fault in FAULTS.items() if name == fault.service]
    assert f"{', '.join(outages)} this service fails all its requests" in text
    for name in FAULTS.keys() - outages:
        assert f"{name} {FAULTS[name].about}" in text


@pytest.mark.slow
def test_up_runs_server_and_shop_and_leaves_no_files(temporary_dir):
    public_url = "https://ops.example.org/spanhouse/"
    result = run_command("demo", "--up", "--journeys=5", "--rate=50", *FREE_PORTS, SPANHOUSE_PUBLIC_URL=public_url)
    assert result.returncode == 0, result.stderr
    assert re.search(r"Look at http://127\.0\.0\.1:\d+/spanhouse\n", result.stdout)
    assert "The shop is closed after 5 journeys" in result.stdout
    assert "The shop made these calls:" in result.stdout
    assert list(temporary_dir.iterdir()) == []


@pytest.mark.slow
def test_demo_ends_if_the_server_cannot_start():
    with closing(create_server(("127.0.0.1", 0))) as listener:
        address = f"127.0.0.1:{listener.getsockname()[1]}"
        result = run_command("demo", "--up", *FREE_PORTS, f"--http={address}")
    assert (result.returncode, "Traceback" in result.stderr) == (1, False)
    assert f"cannot listen on {address} (http)" in result.stderr
    assert "Spanhouse could not start" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_stops_shop_and_server_and_keeps_a_selected_data_dir(temporary_dir, tmp_path, number):
    log = tmp_path / "log"
    arguments = [f"--data-dir={tmp_path}/data"] if number is signal.SIGTERM else []
    with running_command(log, "demo", "--up", *arguments, *FREE_PORTS) as process:
        eventually(lambda: "The shop is open" in log.read_text())
        process.send_signal(number)
        assert process.wait() == 0
    assert "The shop is closed" in log.read_text()
    assert list(temporary_dir.iterdir()) == []
    assert (tmp_path / "data" / "engine").is_dir() == bool(arguments)


@pytest.mark.slow
def test_killed_demo_leaves_no_processes_and_files(temporary_dir, tmp_path):
    log = tmp_path / "log"
    with running_command(log, "demo", "--up", *FREE_PORTS):
        pattern = "spanhouse-data-*/spanhouse.json"
        (runtime_file,) = eventually(lambda: list(temporary_dir.glob(pattern)) or None)
        server = json.loads(runtime_file.read_text())["pid"]
        eventually(lambda: "The shop is open" in log.read_text())
    eventually(lambda: not is_alive(server))
    eventually(lambda: not list(temporary_dir.iterdir()))


def is_alive(process):
    try:
        return psutil.Process(int(process)).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False
