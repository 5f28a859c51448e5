import re
import textwrap

import pytest
from opentelemetry.sdk.metrics import AlwaysOnExemplarFilter
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from spanhouse_instrumentation.noise.counter import NoisyCounter
from spanhouse_instrumentation.noise.provider import NoisyMeterProvider
from spanhouse_instrumentation.noise.rules import NoiseRule, read_rules

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run
from tests.support.distributions import discrete_laplace, follows

# At a scale of at most 1/33, noise other than 0 has a probability below 1e-14.
EXACT = "epsilon: 100, max: 3"
PROGRAM = """
from spanhouse_instrumentation.measuring import count
count("orders", 1000, plan="secret")
count("visits", 5)
"""


def release(counter):
    return {" ".join(point.attributes.values()): point.value for point in counter.release()}


def collect(reader):
    scopes = reader.get_metrics_data().resource_metrics[0].scope_metrics
    return {metric.name: metric.data for scope in scopes for metric in scope.metrics}


def run_program(folder, noise, program=PROGRAM, **variables):
    """Return the log, and the values of the program's metrics for each export."""
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_NOISE=noise, SPANHOUSE_OTEL_EXIT_TIMEOUT="60s", **variables)
        process = run(["python", "-c", program], folder, variables)
    assert process.returncode == 0, process.stderr
    assert not any("secret" in str(request.resource_metrics[0].scope_metrics) for request in sink.metrics)
    exports = [
        {
            metric.name: [point.as_int for point in metric.sum.data_points]
            for scope in request.resource_metrics[0].scope_metrics
            for metric in scope.metrics
            if metric.name in ("orders", "visits")
        }
        for request in sink.metrics
    ]
    return process.stderr, exports


def test_each_increase_has_discrete_laplace_noise():
    # Amounts far above the noise, so that no total falls.
    values = tuple(map(str, range(100)))
    counter = NoisyCounter(NoiseRule(epsilon=50, bound=200, attributes={"n": values}, contributor="", period=1))
    samples, previous = [], dict.fromkeys(values, 0)
    for _ in range(100):
        for value in values:
            counter.add(200, {"n": value})
        totals = release(counter)
        samples += [totals[value] - previous[value] - 200 for value in values]
        previous = totals

    assert follows(samples, discrete_laplace(4), range(-40, 41))
    assert not follows(samples, discrete_laplace(2), range(-40, 41))
    assert not follows(samples, discrete_laplace(8), range(-40, 41))


def test_totals_never_fall():
    counter = NoisyCounter(read_rules("orders: {epsilon: 0.1, max: 10}")["orders"])

    totals = [0, *(release(counter)[""] for _ in range(200))]

    assert totals == sorted(totals)


def test_measurements_are_bounded_and_series_are_fixed():
    rules = read_rules(f"Orders: {{{EXACT}, attributes: {{country: [no, de], new: [true]}}}}")
    counter = NoisyCounter(rules["orders"])
    series = release(counter)

    for amount in (1000, 1.2, -5, float("nan"), float("inf")):
        counter.add(amount, {"country": "no", "new": True, "user.id": "ada"})
    counter.add(2, {"country": "tv"})

    assert list(series.values()) == [0] * 6
    assert release(counter) == release(counter) == series | {"no true": 4, "other other": 2}


def test_contributor_is_bounded_in_each_period_across_series_and_releases():
    now = [0]
    rules = read_rules(f"orders: {{{EXACT}, contributor: user, period: 1m, attributes: {{plan: [pro]}}}}")
    counter = NoisyCounter(rules["orders"], clock=lambda: now[0])

    counter.add(2, {"user": "ada", "plan": "pro"})
    release(counter)
    for attributes in ({"user": "ada"}, {"user": "ada"}, {"user": "bob"}, None, None):
        counter.add(2, attributes)
    assert release(counter) == {"pro": 2, "other": 1 + 2 + 3}

    now[0] = 60
    counter.add(2, {"user": "ada", "plan": "pro"})
    assert release(counter)["pro"] == 4


def test_readers_get_no_measurement_of_a_named_metric(caplog):
    readers = [InMemoryMetricReader(), InMemoryMetricReader()]
    rules = read_rules(f"{{orders: {{{EXACT}}}, salary: {{{EXACT}}}}}")
    provider = NoisyMeterProvider(rules, readers, exemplar_filter=AlwaysOnExemplarFilter(), shutdown_on_exit=False)
    meter = provider.get_meter("shop")

    meter.create_counter(name="ORDERS").add(777, {"user": "secret"})
    meter.create_histogram("salary").record(777, {"user": "secret"})
    meter.create_gauge("salary").set(777)
    meter.create_counter("visits", "1").add(5)

    for reader in readers:
        metrics = collect(reader)
        values = {name: [point.value for point in data.data_points] for name, data in metrics.items()}
        assert values == {"orders": [3], "salary": [0], "visits": [5]}
        assert not re.search(r"secret|=777\b", repr(metrics))
    assert "the histogram salary is not recorded" in caplog.text


@pytest.mark.parametrize(
    ("rules", "message"),
    [
        ("missing.yaml", "No such file"),
        ("{a: [", "while parsing"),
        ("{}", "write a rule for each counter"),
        ("orders.*: {epsilon: 1, max: 1}", "exact name"),
        ("a: {epsilon: 1}", "a: a rule needs epsilon and max"),
        ("a: {epsilon: 1, max: 1, contributer: user}", "a rule needs"),
        ("a: {epsilon: nan, max: 1}", "epsilon has to be a number from 0.001 to 100"),
        ("a: {epsilon: 1, max: 1.5}", "whole number"),
        ("a: {epsilon: 1, max: 1, period: 1h}", "contributor has to be"),
        ("a: {epsilon: 1, max: 1, contributor: user, period: soon}", "period has to be"),
        ("a: {epsilon: 1, max: 1, attributes: [plan]}", "list the values"),
        (f"a: {{epsilon: 1, max: 1, attributes: {{n: {list(range(1000))}}}}}", "more than 1000"),
    ],
    ids=lambda text: text[:40],
)
def test_invalid_rules_are_explained(rules, message):
    with pytest.raises(ValueError, match=message):
        read_rules(rules)


@pytest.mark.slow
def test_program_sends_bounded_counter(tmp_path):
    (tmp_path / "noise.yaml").write_text(f"orders: {{{EXACT}}}")

    assert run_program(tmp_path, "noise.yaml") == ("", [{"orders": [3], "visits": [5]}])


@pytest.mark.slow
def test_forked_processes_draw_different_noise(tmp_path):
    rules = f"orders: {{epsilon: 0.001, max: 1000, attributes: {{n: {list(range(99))}}}}}"

    _, exports = run_program(tmp_path, rules, "import os\nif os.fork(): os.wait()")

    assert [len(export["orders"]) for export in exports] == [100, 100]
    assert exports[0] != exports[1]


@pytest.mark.slow
def test_named_metrics_are_not_sent_without_opendp(tmp_path):
    (tmp_path / "opendp.py").write_text("raise ModuleNotFoundError('opendp')")
    path = f"{tmp_path}:{environment().get('PYTHONPATH', '')}"

    log, exports = run_program(tmp_path, f"orders: {{{EXACT}}}", PYTHONPATH=path)

    assert exports == [{"visits": [5]}]
    assert "these metrics are not sent: orders. Run pip install 'opendp" in log


@pytest.mark.slow
def test_no_metrics_are_sent_with_invalid_rules(tmp_path):
    log, exports = run_program(tmp_path, "missing.yaml")

    assert exports == []
    assert "SPANHOUSE_OTEL_NOISE is invalid, so no metrics are sent" in log


@pytest.mark.slow
def test_exporter_of_the_program_sends_no_exact_values_and_warns(tmp_path):
    own_provider = textwrap.dedent("""
        from opentelemetry import metrics
        from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
        from opentelemetry.sdk.metrics import MeterProvider
        from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
        metrics.set_meter_provider(MeterProvider([PeriodicExportingMetricReader(OTLPMetricExporter())]))
        meter = metrics.get_meter("shop")
        meter.create_counter("orders").add(1000, {"plan": "secret"})
        meter.create_counter("visits").add(5)
    """)

    log, exports = run_program(tmp_path, f"orders: {{{EXACT}}}", own_provider)

    assert exports == [{"orders": [3], "visits": [5]}]
    assert "the program's metric exporter for Spanhouse sends nothing" in log
