import itertools
import random

import pytest
from opentelemetry.sdk._configuration import _import_sampler
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.sdk.trace.sampling import Decision
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
from spanhouse_instrumentation import errors
from spanhouse_instrumentation.sampling.routes import LoadFactor
from spanhouse_instrumentation.sampling.sampler import AdaptiveSampler
from spanhouse_instrumentation.sampling.strategies import Strategies, Strategy

from tests.instrumentation.sampling.adjusted_count import GOLDEN, adjusted_count

TARGET = 10.0


class Traffic:
    """Requests at random times. seconds: the sampler's clock. load: the machine's load average."""

    def __init__(self, strategies):
        self.seconds = 0.0
        self.load = 0.0
        self.sampler = AdaptiveSampler(strategies, clock=lambda: self.seconds, load=LoadFactor(lambda: self.load))
        self._ids = (GOLDEN * number % 2**128 for number in itertools.count(1))
        self._random = random.Random(1)

    def sample(self, name):
        return self.sampler.should_sample(None, next(self._ids), name)

    def is_sampled(self, name):
        return self.sample(name).decision is Decision.RECORD_AND_SAMPLE

    def run(self, rate, seconds, name="GET /"):
        """Return the sampled traces per second, and how many requests the samples represent for each actual one."""
        end = self.seconds + seconds
        count = sampled_count = 0
        representation = 0.0
        while self.seconds < end:
            self.seconds += self._random.expovariate(rate)
            result = self.sample(name)
            count += 1
            if result.decision is Decision.RECORD_AND_SAMPLE:
                sampled_count += 1
                representation += adjusted_count(result.trace_state.to_header() if result.trace_state else "")
        return sampled_count / seconds, representation / count


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "seconds"), [(20, 600), (300, 200), (5000, 40)])
def test_samples_match_target_rate_and_represent_all_requests(rate, seconds):
    traffic = Traffic(Strategies(Strategy(max_rate=TARGET)))
    _, first = traffic.run(rate, 5)
    sampled_rate, representation = traffic.run(rate, seconds)
    assert sampled_rate == pytest.approx(TARGET, rel=0.1)
    assert (first, representation) == pytest.approx((1, 1), rel=0.05)


def test_rare_requests_are_all_sampled_and_bursts_are_limited():
    traffic = Traffic(Strategies(Strategy(max_rate=TARGET)))
    assert traffic.run(2, 100)[1] == 1
    sampled_rate, representation = traffic.run(5000, 1)
    assert sampled_rate < 100
    assert representation == pytest.approx(1, rel=0.2)


@pytest.mark.slow
def test_routes_have_separate_rates_and_ignore_ids():
    traffic = Traffic(Strategies(Strategy(max_rate=TARGET)))
    for number in range(20_000):
        traffic.seconds += 0.001
        traffic.sample(f"GET /orders/{number}")
    assert not all(traffic.is_sampled(f"GET /orders/{number}") for number in range(100))
    assert all(traffic.is_sampled("GET /health") for _ in range(3))


@pytest.mark.slow
def test_too_many_routes_share_one_rate():
    traffic = Traffic(Strategies(Strategy(max_rate=TARGET)))
    sampled_count = 0
    for number in range(20_000):
        traffic.seconds += 0.001
        name = "".join(chr(ord("a") + int(digit)) for digit in str(number))
        sampled_count += traffic.is_sampled(name)
    assert sampled_count < 500 + 20 * 3 * TARGET


@pytest.mark.slow
def test_high_load_reduces_sampling():
    traffic = Traffic(Strategies(Strategy(max_rate=TARGET)))
    traffic.load = 2.0
    traffic.run(20, 400)
    sampled_rate, representation = traffic.run(20, 400)
    assert sampled_rate == pytest.approx(TARGET / 10, rel=0.1)
    assert representation == pytest.approx(1, rel=0.05)
    traffic.load = 0.0
    traffic.run(20, 400)
    assert traffic.run(20, 200)[0] == pytest.approx(TARGET, rel=0.1)


@pytest.mark.slow
def test_strategies_can_have_probabilities_and_shared_limits():
    traffic = Traffic(Strategies(Strategy(0.5), {"GET /a": Strategy(0.0), "GET /b": Strategy(0.0, min_rate=1.0)}))
    assert traffic.run(100, 50)[0] == pytest.approx(50, rel=0.1)
    assert traffic.run(100, 50, "GET /a")[0] == 0
    assert traffic.run(100, 50, "GET /b")[0] == pytest.approx(1, rel=0.15)
    traffic.sampler.update(Strategies(Strategy(max_rate=TARGET), is_shared=True))
    traffic.run(100, 5)
    sampled_count = 0
    for number in range(10_000):
        traffic.seconds += 0.01
        sampled_count += traffic.is_sampled(f"GET /{'abcdefghij'[number % 10]}")
    assert sampled_count / 100 == pytest.approx(TARGET, rel=0.1)


@pytest.mark.parametrize(("flag", "spans"), [("01", 2), ("00", 0)])
def test_children_follow_parent_and_keep_tracestate(flag, spans):
    exporter = InMemorySpanExporter()
    provider = TracerProvider(sampler=AdaptiveSampler(Strategies(Strategy(0.0))), shutdown_on_exit=False)
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    tracer = provider.get_tracer("test")
    carrier = {"traceparent": f"00-{'1' * 32}-{'2' * 16}-{flag}", "tracestate": "ot=th:c,vendor=x"}
    propagator = TraceContextTextMapPropagator()
    outgoing_carrier = {}
    with tracer.start_as_current_span("server", propagator.extract(carrier)), tracer.start_as_current_span("client"):
        propagator.inject(outgoing_carrier)
    assert outgoing_carrier["tracestate"] == carrier["tracestate"]
    states = [span.context.trace_state.to_header() for span in exporter.get_finished_spans() if span.context]
    assert states == [carrier["tracestate"]] * spans


def test_first_span_starts_polling_even_with_parent():
    calls = []
    sampler = AdaptiveSampler(Strategies(Strategy(max_rate=TARGET)), start_polling=calls.append)
    caller = TraceContextTextMapPropagator().extract({"traceparent": f"00-{'1' * 32}-{'2' * 16}-00"})

    for _ in range(2):
        sampler.should_sample(caller, int("1" * 32, 16), "GET /")

    assert calls == [sampler.update]


def test_sdk_creates_sampler_from_environment(monkeypatch, caplog):
    monkeypatch.setattr(errors, "_logged_messages", set())
    monkeypatch.setenv("SPANHOUSE_OTEL_SAMPLING_TARGET", "3")
    strategies = []
    for argument in ("5", "", "many"):
        monkeypatch.setenv("OTEL_TRACES_SAMPLER_ARG", argument)
        sampler = _import_sampler("spanhouse_adaptive")
        assert isinstance(sampler, AdaptiveSampler)
        strategies.append(sampler.strategies)
    assert strategies == [Strategies(Strategy(max_rate=target)) for target in (5, 3, 3)]
    assert [message.partition(": ")[2] for message in caplog.messages] == [
        "OTEL_TRACES_SAMPLER_ARG=many is ignored: it has to be a number above 0"
    ]
