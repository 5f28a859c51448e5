"""The instrumentation and the agent on their oldest and newest Pythons, which come from conda-forge."""

import fcntl
import subprocess

import pytest

from tests.instrumentation.environments import ROOT, create_environment
from tests.instrumentation.profiling.test_sampler import PRINT_THRESHOLD, QUIET
from tests.instrumentation.running import environment, run
from tests.packaging.test_constraints import EVERYTHING, pinned_versions
from tests.platforms.runs import PROGRAM, verify_agent, verify_traced_program
from tests.support.programs import require_program

pytestmark = [pytest.mark.packaging, pytest.mark.slow]

NEWEST = ["3.14", "3.15", "3.14t"]
LIBRARIES = ["anyio", "flask", "hypothesis", "psutil", "pytest", "pytest-timeout", "requests", "trustme", "uvicorn"]
# Patterns of files. The other tests need the server or more libraries, which not all of these Pythons can install.
AGENT_TESTS = "assignment/test_* checks/test_* command/test_options delivery/test_* gossip/test_* scrapers/test_*"
INSTRUMENTATION_TESTS = "test_[!r]* export/test_http* export/test_s* sampling/test_[ost]* spans/test_*"
TESTS_WITH_GRPC = "test_r* concurrency/test_* export/test_* logs/test_* resource/test_* sampling/test_*"


def install_python(version):
    """Return the path of an interpreter, which later sessions reuse. A version that ends with `t` is free-threaded."""
    prefix = ROOT / "build/test-pythons" / version
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with (prefix.parent / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "complete").exists():
            number = version.removesuffix("t")
            packages = [f"python={number}", f"python_abi={number}=*_cp{version.replace('.', '')}"]
            options = ["--yes", "--quiet", f"--prefix={prefix}", "--override-channels", "--channel=conda-forge"]
            subprocess.run([require_program("micromamba"), "create", *options, *packages], check=True)
            (prefix / "complete").touch()
    return prefix / "bin/python"


@pytest.fixture
def commands(version, tmp_path_factory):
    """Return the `bin` directory of an environment with that Python."""
    pins = pinned_versions(EVERYTHING, "3.11")
    lines = [f"{name}<={pins[name]}" for name in LIBRARIES]  # Python 3.10 needs older versions of some
    # Tests import the instrumentations, and compare encodings with those of upstream's exporter.
    lines += [f"--requirement {ROOT / 'instrumentation/bundle.txt'}", "opentelemetry-exporter-otlp-proto-http"]
    if version != "3.14t":  # which has no wheels of grpcio
        lines += [f"{name}<={pins[name]}" for name in ("grpcio", "opentelemetry-exporter-otlp-proto-grpc")]
        lines.append(f"gevent<={pins['gevent']}")
    if version != "3.10":
        lines.append(f"--editable {(ROOT / 'agent').as_uri()}")
    requirements = tmp_path_factory.mktemp("python") / "requirements.txt"
    requirements.write_text("\n".join(lines))
    return create_environment(requirements, install_python(version))


def run_tests(commands, directory, patterns, markers="not slow"):
    # tests/conftest.py imports the server.
    options = ["--quiet", "--tb=short", "-m", markers, "-p", "no:cacheprovider", f"--confcutdir={directory}"]
    paths = sorted({path for pattern in patterns.split() for path in ROOT.glob(f"{directory}/{pattern}.py")})
    assert subprocess.run([commands / "python", "-m", "pytest", *options, *paths], cwd=ROOT).returncode == 0


@pytest.mark.parametrize("version", ["3.10", *NEWEST])
def test_program_is_traced(commands, tmp_path):
    verify_traced_program([commands / "spanhouse-run", commands / "python", "-c", PROGRAM], tmp_path)


@pytest.mark.parametrize("version", ["3.10", *NEWEST])
def test_main_tests_of_the_instrumentation_pass(commands, version):
    patterns = INSTRUMENTATION_TESTS if version == "3.14t" else f"{INSTRUMENTATION_TESTS} {TESTS_WITH_GRPC}"
    run_tests(commands, "tests/instrumentation", patterns)


@pytest.mark.parametrize("version", ["3.10", "3.14", "3.15"])
def test_profiling_works(commands):
    run_tests(commands, "tests/instrumentation", "profiling/test_*", markers="")


@pytest.mark.parametrize("version", ["3.14t"])
def test_free_threaded_python_runs_without_profiling(commands, tmp_path):
    command = ["--profile", commands / "python", "-c", PRINT_THRESHOLD]

    process = run(command, tmp_path, environment(**QUIET), commands / "spanhouse-run")

    assert process.stdout == "None\n"
    assert "profiling is off: free-threaded Python" in process.stderr


@pytest.mark.parametrize("version", ["3.14", "3.15"])
def test_subinterpreters_work(commands):
    run_tests(commands, "tests/instrumentation", "concurrency/test_unchanged", markers="slow")


@pytest.mark.parametrize("version", ["3.11", *NEWEST])
def test_agent_reports_and_runs_checks(commands, tmp_path):
    verify_agent([commands / "spanhouse-agent"], tmp_path)


@pytest.mark.parametrize("version", ["3.11", *NEWEST])
def test_main_tests_of_the_agent_pass(commands):
    run_tests(commands, "tests/agent", AGENT_TESTS)
