import sys
from pathlib import Path

import pytest
from spanhouse_instrumentation.profiling.sampler import limit_pause

from tests.instrumentation.running import environment, run

PROGRAM = str(Path(__file__).parent / "programs/slow_spans.py")
PRINT_THRESHOLD = """
from opentelemetry import trace
print(trace.get_tracer_provider().resource.attributes.get("spanhouse.profile.after_ms"))
"""
QUIET = {"OTEL_SERVICE_NAME": "shop", "OTEL_TRACES_EXPORTER": "none", "OTEL_METRICS_EXPORTER": "none"}
SLOW_CASES = [
    "thread_pool",
    "tasks",
    "blocked_event_loop",
    "greenlets",
    "short_children",
    "work_between_system_calls",
    "tentative_span",
    "streamed_response",
    "fork",
    "settings_of_the_program",
    "hidden_thread_without_signals",
    "abandoned_span",
]
if sys.platform == "linux":
    SLOW_CASES.append("call_that_keeps_the_gil")


@pytest.mark.parametrize("case", ["thread", *(pytest.param(case, marks=pytest.mark.slow) for case in SLOW_CASES)])
def test_slow_span_has_its_stacks_and_the_program_is_unchanged(case, tmp_path):
    process = run(["--profile", "python", PROGRAM, case], tmp_path, environment(**QUIET))

    assert (process.returncode, process.stderr) == (0, "")


@pytest.mark.slow
def test_greenlets_are_sampled_if_gevent_patches_first(tmp_path):
    variables = environment(**QUIET, OTEL_PYTHON_AUTO_INSTRUMENTATION_EXPERIMENTAL_GEVENT_PATCH="patch_all")

    process = run(["--profile", "python", PROGRAM, "thread"], tmp_path, variables)

    assert process.returncode == 0, process.stderr


@pytest.mark.slow
def test_stacks_do_not_displace_attributes_of_the_program(tmp_path):
    process = run(["--profile", "python", PROGRAM, "full_span"], tmp_path, environment(**QUIET))

    assert process.returncode == 0
    assert "raise OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT" in process.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "variable", "threshold"),
    [([], "", None), (["--profile"], "", 100), ([], "20ms", 20), (["--profile"], "1s", 1000)],
)
def test_resource_has_the_threshold(options, variable, threshold, tmp_path):
    variables = environment(**QUIET, SPANHOUSE_OTEL_PROFILE_AFTER=variable)

    assert run([*options, "python", "-c", PRINT_THRESHOLD], tmp_path, variables).stdout == f"{threshold}\n"


def test_only_repeated_costly_rounds_lengthen_the_pause():
    assert limit_pause(0, cost=0.3, previous_cost=0.0001) == 0.01
    assert limit_pause(0, cost=0.3, previous_cost=0.03) == 1
