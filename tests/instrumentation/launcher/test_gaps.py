import sys

import pytest
from spanhouse_instrumentation.launcher.gaps import FOUND_JOBS, find_gaps

from tests.instrumentation.running import environment, run


@pytest.mark.parametrize(
    ("name", "metadata", "gap"),
    [
        ("curl_cffi", "", "its calls have no spans"),
        ("gradio", "Requires-Dist: urllib3", "the runs of your functions are not requests"),
        ("streamlit", "", "the runs of your functions are not requests"),
        ("ariadne", "", "all operations have one name"),
        ("Rocketry", "", "its jobs and their errors have no spans"),
        ("pyodbc", "", "its queries have no spans"),
        ("other", "Summary: A fast WSGI server", "probably its requests have no server spans"),
        ("other", "Summary: A MySQL driver\nRequires-Dist: urllib3; extra == 'test'", "probably its queries"),
        ("other", "Summary: A task queue\nRequires-Dist: redis>=5", "probably its jobs and their errors have no"),
        ("other", "Summary: Simple task queues", "probably its jobs and their errors have no spans"),
        ("other", "Summary: An MQTT client", "probably only the functions that it calls can be jobs"),
        ("other", "Summary: Build AI agents\nRequires-Dist: urllib3", "probably its runs are no requests"),
        ("other", "Summary: An HTTP client\nRequires-Dist: urllib3>=2", None),
        ("other", "Summary: Parses dates", None),
        ("Valkey", "", None),
    ],
)
def test_package_without_an_instrumentation_is_named(name, metadata, gap, tmp_path, monkeypatch):
    (tmp_path / f"{name}-1.dist-info").mkdir()
    (tmp_path / f"{name}-1.dist-info/METADATA").write_text(f"Name: {name}\n{metadata}\n")
    monkeypatch.setattr(sys, "path", [str(tmp_path)])

    gaps = dict(find_gaps(["redis", "urllib3", "valkey"]))

    if gap:
        assert gaps[name.replace("_", "-").lower()].startswith(gap)
    else:
        assert gaps == {}


@pytest.mark.parametrize("name", ["schedule", "taskiq", "smolagents"])
def test_worker_is_a_gap_only_while_jobs_are_not_found(name, tmp_path, monkeypatch):
    (tmp_path / f"{name}-1.dist-info").mkdir()
    (tmp_path / f"{name}-1.dist-info/METADATA").write_text(f"Name: {name}\n")
    monkeypatch.setattr(sys, "path", [str(tmp_path)])

    assert "start_as_current_span" in dict(find_gaps([]))[name]
    assert dict(find_gaps([], finds_jobs=True))[name] == FOUND_JOBS


@pytest.mark.slow
def test_library_with_its_own_tracing_is_named_with_the_setting(tmp_path):
    for name in ("apache_airflow", "apache_airflow_core", "pydantic_ai_slim", "temporalio"):
        (tmp_path / f"{name}-1.dist-info").mkdir()
        (tmp_path / f"{name}-1.dist-info/METADATA").write_text(f"Name: {name}\n")
    variables = environment(PYTHONPATH=str(tmp_path), OTEL_TRACES_EXPORTER="none", OTEL_METRICS_EXPORTER="none")

    output = run(["--check"], tmp_path, variables).stdout

    table = output.partition("tracing of their own")[2].partition("\n\n")[0]
    settings = dict(line.split(maxsplit=1) for line in table.splitlines()[1:])
    assert "AIRFLOW__TRACES__OTEL_ON" in settings["apache-airflow"]
    assert "pydantic-ai" not in settings  # it is turned on
    assert "TracingInterceptor" in settings["temporalio"]
    assert "prefect" not in settings
