import json
import socket
import threading

import pytest

from tests.support.command import invoke_command


def test_closed_port_is_reported_with_a_hint(closed_address):
    result = invoke_command("status", f"--http={closed_address}")
    assert (result.returncode, result.stdout) == (1, "")
    assert result.stderr.startswith(f"Error: no Spanhouse answers at http://{closed_address} (Connection refused)")
    assert "spanhouse up" in result.stderr


def test_file_of_a_killed_process_leads_to_the_same_error(closed_address, tmp_path):
    (tmp_path / "spanhouse.json").write_text(json.dumps({"pid": 1, "http": closed_address}))
    result = invoke_command("status", f"--data-dir={tmp_path}")
    assert result.returncode == 1
    assert f"no Spanhouse answers at http://{closed_address}" in result.stderr


def test_unused_data_dir_does_not_lead_to_another_server(tmp_path):
    result = invoke_command("status", f"--data-dir={tmp_path}/absent")
    assert (result.returncode, result.stdout) == (1, "")
    assert result.stderr.startswith(f"Error: no Spanhouse runs on {tmp_path}/absent")


def test_data_dir_flag_overrides_address_variable(closed_address, tmp_path):
    (tmp_path / "spanhouse.json").write_text(json.dumps({"pid": 1, "http": closed_address}))
    result = invoke_command("status", f"--data-dir={tmp_path}", SPANHOUSE_HTTP="127.0.0.1:1")
    assert f"no Spanhouse answers at http://{closed_address}" in result.stderr


def test_address_flag_overrides_data_dir(closed_address, tmp_path):
    result = invoke_command("status", f"--data-dir={tmp_path}", f"--http={closed_address}")
    assert f"no Spanhouse answers at http://{closed_address}" in result.stderr


@pytest.mark.slow
def test_other_server_is_recognized(other_server):
    result = invoke_command("status", f"--http={other_server}")
    assert (result.returncode, result.stdout) == (1, "")
    assert f"unexpected response 404 from http://{other_server}/api/v1/status: is this Spanhouse?" in result.stderr


def test_response_that_is_not_http_is_not_printed():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address = f"127.0.0.1:{listener.getsockname()[1]}"

        def respond():
            connection, _ = listener.accept()
            with connection:
                connection.recv(1000)
                connection.sendall(b"\x00\x00\x12\x04\r\n")

        thread = threading.Thread(target=respond)
        thread.start()
        result = invoke_command("status", f"--http={address}")
        thread.join()
    reason = "the response is incomplete or not HTTP"
    assert result.stderr.startswith(f"Error: no Spanhouse answers at http://{address} ({reason})")


@pytest.mark.slow
def test_http_proxies_are_ignored(closed_address, other_server):
    proxy = f"http://{other_server}"
    result = invoke_command("status", f"--http={closed_address}", HTTP_PROXY=proxy, http_proxy=proxy)
    assert "Connection refused" in result.stderr
