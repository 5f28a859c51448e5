import subprocess
import sys
import venv

import pytest

from tests.instrumentation.running import environment

pytestmark = pytest.mark.slow

MAIN = "import sys; from spanhouse_instrumentation.launcher.command import main; sys.exit(main())"
PRINT_MODULES = (
    "import sys; print('opentelemetry.sdk.trace' in sys.modules, 'spanhouse_instrumentation' in sys.modules)"
)


def test_installed_file_instruments_enabled_programs(tmp_path):
    venv.create(tmp_path, symlinks=True)
    variables = environment(None, OTEL_TRACES_EXPORTER="none", OTEL_METRICS_EXPORTER="none", OTEL_SERVICE_NAME="shop")
    variables["PYTHONPATH"] = ":".join(path for path in sys.path if path)

    def python(*arguments, **extra_variables):
        command = [str(tmp_path / "bin" / "python"), *arguments]
        return subprocess.run(command, env=variables | extra_variables, capture_output=True, text=True).stdout

    assert "zz_spanhouse_instrumentation.pth written" in python("-c", MAIN, "--install-pth")
    assert python("-c", PRINT_MODULES) == "False False\n"
    assert python("-c", PRINT_MODULES, SPANHOUSE_OTEL_ENABLED="no") == "False False\n"
    assert python("-c", PRINT_MODULES, SPANHOUSE_OTEL_ENABLED="true") == "True True\n"
    assert "removed" in python("-c", MAIN, "--remove-pth")
    assert python("-c", PRINT_MODULES, SPANHOUSE_OTEL_ENABLED="true") == "False False\n"
    assert python("-c", MAIN, "--remove-pth") == "nothing to remove\n"
