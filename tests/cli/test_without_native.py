import subprocess
import sys

import pytest
import spanhouse_native
from spanhouse_storage import StoreError
from spanhouse_storage.ingest import native


@pytest.mark.slow
@pytest.mark.parametrize("command", ["up", "collector", "query"])
def test_server_does_not_start_without_the_module(command, tmp_path):
    flags = ["--http=127.0.0.1:0", "--store=http://127.0.0.1:1"]
    flags += [f"--data-dir={tmp_path / 'data'}"] if command != "query" else []
    arguments = [sys.executable, "-m", "tests.support.without_native", command, *flags]

    process = subprocess.run(arguments, capture_output=True, text=True)

    assert process.returncode == 1
    assert "the module spanhouse-native is not installed; install it from the same source" in process.stderr
    assert "Traceback" not in process.stderr
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize(
    ("name", "value", "cause"), [("VERSION", "0.1.0", "has version 0.1.0 instead of"), ("SCHEMA", 1, "another schema")]
)
def test_module_of_another_version_is_refused(monkeypatch, name, value, cause):
    monkeypatch.setattr(spanhouse_native, name, value)
    monkeypatch.setattr(native, "find_problem", native.find_problem.__wrapped__)

    with pytest.raises(StoreError, match=cause):
        native.require_module()
