import re
import venv
from importlib.metadata import version

import pytest

from tests.instrumentation.running import environment, run

NO_EXPORTERS = environment(None, OTEL_TRACES_EXPORTER="none", OTEL_METRICS_EXPORTER="none", OTEL_SERVICE_NAME="shop")
PRINT_PROVIDER = (
    "import sys; from opentelemetry import trace; print(hasattr(trace.get_tracer_provider(), 'sampler'), sys.argv[1:])"
)


def test_module_script_and_command_are_instrumented(tmp_path):
    (tmp_path / "shop.py").write_text(PRINT_PROVIDER)

    for command in (["-m", "shop"], ["shop.py"], ["python", "shop.py"]):
        process = run([*command, "--check", "-m", "x"], tmp_path, NO_EXPORTERS)
        assert (process.stdout, process.stderr) == ("True ['--check', '-m', 'x']\n", "")


def test_exit_code_is_that_of_program(tmp_path):
    assert run(["python", "-c", "raise SystemExit(7)"], tmp_path, NO_EXPORTERS).returncode == 7


@pytest.mark.slow
def test_missing_program_shows_example(tmp_path):
    process = run([], tmp_path, NO_EXPORTERS)

    assert process.returncode == 2
    assert "spanhouse-run python app.py" in process.stderr
    assert run(["-m"], tmp_path, NO_EXPORTERS).returncode == 2


@pytest.mark.slow
def test_unknown_program_is_named(tmp_path):
    process = run(["gunikorn", "shop"], tmp_path, NO_EXPORTERS)

    assert process.returncode == 127
    assert process.stderr == "spanhouse-run: gunikorn: there is no such command or script\n"


@pytest.mark.slow
def test_python_script_without_interpreter_line_runs(tmp_path):
    for name in ("shop.py", "shop"):
        (tmp_path / name).write_text(PRINT_PROVIDER)
        (tmp_path / name).chmod(0o755)

    script, other = (run([f"./{name}", "--port"], tmp_path, NO_EXPORTERS) for name in ("shop.py", "shop"))

    assert (script.stdout, script.stderr) == ("True ['--port']\n", "")
    assert (other.returncode, other.stderr) == (126, "spanhouse-run: ./shop cannot be run: Exec format error\n")


@pytest.mark.slow
def test_help_has_examples_for_all_kinds_of_programs(tmp_path):
    process = run(["--help"], tmp_path, NO_EXPORTERS)

    assert process.returncode == 0
    for part in ("python app.py", "gunicorn", "uvicorn", "celery", "-m shop", "--check", "--install-pth"):
        assert part in process.stdout


@pytest.mark.slow
def test_version_is_printed(tmp_path):
    assert run(["--version"], tmp_path, NO_EXPORTERS).stdout == f"spanhouse-run {version('spanhouse')}\n"


@pytest.mark.slow
def test_sitecustomize_of_program_runs_and_may_fail(tmp_path):
    sitecustomize = tmp_path / "sitecustomize.py"
    variables = {**NO_EXPORTERS, "PYTHONPATH": f"{tmp_path}:{NO_EXPORTERS.get('PYTHONPATH', '')}"}
    program = ["python", "-c", f"import sitecustomize; print(sitecustomize.mark)\n{PRINT_PROVIDER}"]

    sitecustomize.write_text("mark = 'set up'\n")
    assert run(program, tmp_path, variables).stdout == "set up\nTrue []\n"

    sitecustomize.write_text("raise ValueError('mine')\n")
    process = run(["python", "-c", PRINT_PROVIDER], tmp_path, variables)
    assert (process.returncode, process.stdout) == (0, "True []\n")
    assert "ValueError: mine" in process.stderr


@pytest.mark.slow
def test_python_without_instrumentation_is_named(tmp_path):
    venv.create(tmp_path / "other", with_pip=False)
    python = str(tmp_path / "other" / "bin" / "python")

    process = run([python, "-c", "print(42)"], tmp_path, NO_EXPORTERS)

    assert (process.returncode, process.stdout) == (0, "42\n")
    assert process.stderr.startswith(f"spanhouse-run: {python} runs without instrumentation")
    assert "install spanhouse-instrumentation for this Python" in process.stderr


@pytest.mark.slow
def test_isolating_option_is_reported(tmp_path):
    process = run(["python", "-I", "-c", "print(42)"], tmp_path, NO_EXPORTERS)

    assert process.stdout == "42\n"
    assert process.stderr == "spanhouse-run: with -I, Python runs the program without instrumentation\n"


@pytest.mark.slow
def test_privacy_report_shows_effect_of_rules(tmp_path):
    attributes = tmp_path / "attributes.json"
    attributes.write_text('{"user.id": "alice", "http.route": "/cart"}')

    process = run(["--privacy-report", f"{attributes}"], tmp_path, NO_EXPORTERS)

    assert (process.returncode, process.stderr) == (0, "")
    assert re.search(r"user\.id +alice +nothing", process.stdout)
    assert re.search(r"http\.route +/cart +the same", process.stdout)
    assert run(["--privacy-report", "none.json"], tmp_path, NO_EXPORTERS).returncode == 2


@pytest.mark.slow
def test_privacy_report_escapes_unprintable_characters(tmp_path):
    attributes = tmp_path / "attributes.json"
    attributes.write_text('{"shop.city": "K\u00f6ln", "shop.note": "\\u001b[31mred", "shop.smile": "\\ud83d"}', "utf-8")
    variables = {**NO_EXPORTERS, "PYTHONIOENCODING": "ascii", "LC_ALL": "C"}
    process = run(["--privacy-report", f"{attributes}"], tmp_path, variables)

    assert (process.returncode, process.stderr) == (0, "")
    assert [line.split()[1] for line in process.stdout.splitlines()[1:4]] == [
        r"K\xf6ln",
        r'"\u001b[31mred"',
        r'"\ud83d"',
    ]


@pytest.mark.slow
def test_child_without_the_package_says_so_only_if_its_output_is_not_captured(tmp_path):
    venv.create(tmp_path / "empty", symlinks=True)

    process = run(["sh", "-c", "empty/bin/python -c pass; empty/bin/python -c pass 2>&1 | cat"], tmp_path)

    assert (process.stdout, process.stderr.count("runs without instrumentation")) == ("", 1)
