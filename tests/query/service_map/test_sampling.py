from dataclasses import dataclass
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.query.service import fresh_tenant
from tests.query.service_map.reference_sampling import adjusted_count, percentile
from tests.support.clock import NOW, current_time
from tests.support.effort import examples
from tests.support.spans import CLIENT, INTERNAL, MILLISECOND, SECOND, SERVER, request, span

MINUTE = 60 * SECOND
START = (NOW // (60 * MINUTE) - 2) * 60 * MINUTE
RANGE = {"from": START, "to": START + 10 * MINUTE}
WHOLE = {**RANGE, "step": "10m", "percentiles": "0,10,50,90,95,99,99.9,100"}
BOUND = 0.011
LEVELS = {"p50": 50, "p90": 90, "p95": 95, "p99": 99}
APDEX_T = 500 * MILLISECOND
QUARTER, HALF = "ot=th:c", "ot=th:8"


THRESHOLDS = {
    "": 1,
    "ot=th:0": 1,
    "ot=th:8": 2,
    "ot=th:80000000000000": 2,
    "ot=th:c": 4,
    "ot=th:4": 4 / 3,
    "ot=th:e666;rv:fedcba98765432": 65536 / (65536 - 0xE666),
    "ot=rv:0123456789abcd;th:fd70a4": 2**24 / (2**24 - 0xFD70A4),
    "vendor=x:1,ot=th:8,other=2": 2,
    "vendor=1, ot=th:8 ,other=2": 2,
    "vendor=1,\tot=th:8\t": 2,
    "ot=new:1.2_3-4;th:8;rv:00000000000000": 2,
    "ot=th:ffff": 65536,
    "ot=th:fffff": 1_000_000,
    "ot=th:ffffffffffffff": 1_000_000,
    "ot=rv:fedcba98765432": 1,
    "ot=th:": 1,
    "ot=th:8g": 1,
    "ot=th:C": 1,
    "ot=th:-8": 1,
    "ot=th:800000000000000": 1,
    "ot=th8": 1,
    "ot=xth:8": 1,
    "xot=th:8": 1,
    "tenant@ot=th:8": 1,
    "other=th:8": 1,
    "other=ot=th:8": 1,
    "other=x;th:8": 1,
    "th:8": 1,
    "ot=x,th:8": 1,
}
"""How many spans one stands for by its tracestate."""


@pytest.mark.slow
def test_threshold_is_parsed_from_tracestate(service, tenant):
    spans = {
        f"{number}": [with_tracestate(span(kind=SERVER, start=START), state)] for number, state in enumerate(THRESHOLDS)
    }
    service.feed([request(spans)], tenant=tenant)

    services = service.get("/api/v1/services", RANGE, tenant=tenant)["services"]

    answer = {list(THRESHOLDS)[int(row["service"])]: row for row in services}
    assert {state: row["rate"] * 600 for state, row in answer.items()} == pytest.approx(THRESHOLDS, rel=1e-9)
    assert {state: row["requests"] for state, row in answer.items()} == {
        state: round(expected) for state, expected in THRESHOLDS.items()
    }
    assert {state: float(adjusted_count(state)) for state in THRESHOLDS} == pytest.approx(THRESHOLDS, rel=1e-9)


@pytest.mark.slow
@given(
    st.lists(st.tuples(st.integers(0, 50), st.integers(1, 9).map(Fraction)), min_size=1),
    st.sampled_from([0, 10, 50, 90, 95, 99.9, 100]),
)
def test_reference_percentile_equals_numpy_for_repeated_values(values, level):
    repeated = np.repeat([value for value, _ in values], [int(weight) for _, weight in values])

    assert percentile(values, level) == pytest.approx(float(np.percentile(repeated, level)), rel=1e-9)


# Whole adjusted counts, any at all, and spans that were not sampled.
thresholds = st.sampled_from(["", "0", "8", "c", "e", "f", "ff", "fff"]) | st.text("0123456789abcdef", max_size=14)


@dataclass(frozen=True)
class Request:
    """A SERVER span. threshold: of its tracestate, empty for none."""

    duration: int
    error: bool
    threshold: str

    @property
    def trace_state(self):
        return f"vendor=1, ot=th:{self.threshold};rv:ffffffffffffff" if self.threshold else "vendor=1"

    @property
    def weight(self):
        return adjusted_count(self.trace_state)

    def to_span(self, number):
        item = span(f"GET {number % 2}", kind=SERVER, start=START + number, duration=self.duration, error=self.error)
        return with_tracestate(item, self.trace_state)


durations = st.sampled_from([0, 1, 1023, 1024, 1025, 2**40]) | st.integers(0, 10**10) | st.integers(0, 10**4)
requests = st.builds(Request, durations, st.booleans(), thresholds)


@pytest.mark.slow
@settings(max_examples=examples(8), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.lists(requests, min_size=1, max_size=30))
def test_services_operations_and_latency_equal_the_reference(service, traffic):
    tenant = fresh_tenant()
    spans = [sample.to_span(number) for number, sample in enumerate(traffic)]
    service.feed([request({"web": spans[0::3]}), request({"web": spans[1::3] + spans[2::3]})], tenant=tenant)

    def ask(path, **parameters):
        answer = service.get(f"/api/v1/{path}", {**RANGE, **parameters}, tenant=tenant)
        check_sampling(traffic, answer["meta"]["sampling"])
        return answer

    (listed_service,) = ask("services")["services"]
    operations = ask("services/web/operations")["operations"]
    node, _user = ask("service-map")["nodes"]
    filtered_node, _user = ask("service-map", q='service = "web"')["nodes"]
    (edge,) = ask("service-map", group_by="service.name")["edges"]
    (series,) = ask("edges/user/web", step="10m")["series"]
    check_heatmap(traffic, ask("latency/heatmap", step="10m", exemplars="false"))
    whole = {"step": "10m", "percentiles": WHOLE["percentiles"]}
    (rolled_up_latency,) = ask("latency", **whole)["series"][0]["points"]
    (exact,) = ask("latency", **whole, exact="true")["series"][0]["points"]
    (filtered_latency,) = ask("latency", **whole, q="kind = server")["series"][0]["points"]

    check_numbers(traffic, listed_service)
    check_apdex(traffic, listed_service["apdex"])
    assert listed_service["sparkline"]["requests"][0] == listed_service["requests"]
    for operation in operations:
        check_numbers(traffic[int(operation["operation"][-1]) :: 2], operation)
    check_counts(traffic, node["requests"], node["errors"])
    check_latency(traffic, node["latency_ns"], error=BOUND)
    check_counts(traffic, filtered_node["requests"], filtered_node["errors"])
    check_latency(traffic, filtered_node["latency_ns"], error=0)
    for answer in (edge, series, series["points"][0]):
        check_counts(traffic, answer["calls"], answer["errors"])
        check_latency(traffic, answer["server_ns"], error=BOUND)
    assert edge["rate"] * 600 == pytest.approx(float(total(traffic)), rel=1e-9)
    for point, error in ((rolled_up_latency, BOUND), (exact, 0), (filtered_latency, 0)):
        check_counts(traffic, point["requests"], point["errors"])
        check_latency(traffic, point, error=error)


@pytest.mark.slow
@settings(max_examples=2, deadline=None)
@given(st.lists(requests, min_size=1, max_size=20))
def test_tracestates_without_threshold_change_nothing(service, traffic):
    drawings, vendors = fresh_tenant(), fresh_tenant()
    spans = [sample.to_span(number) for number, sample in enumerate(traffic)]
    for tenant, states in ((drawings, [""]), (vendors, ["vendor=1", "ot=th:0", "ot=rv:ffffffffffffff", "ot=th:x"])):
        items = [with_tracestate(span, states[number % len(states)]) for number, span in enumerate(spans)]
        service.feed([request({"web": items})], tenant=tenant)

    paths = {
        "services": RANGE,
        "services/web/operations": RANGE,
        "service-map": RANGE,
        "edges/user/web": RANGE,
        "latency": WHOLE,
        "latency/heatmap": RANGE,
        "topology": RANGE,
        "service-map/diff": RANGE,
    }
    for path, parameters in paths.items():
        first, other = (service.get(f"/api/v1/{path}", parameters, tenant=tenant) for tenant in (drawings, vendors))
        assert first.pop("meta")["sampling"] is None
        assert other.pop("meta")["sampling"] is None
        assert {**first, "nodes": without_arrival(first)} == {**other, "nodes": without_arrival(other)}
    (point,) = service.get("/api/v1/latency", WHOLE, tenant=drawings)["series"][0]["points"]
    assert (point["requests"], point["n"]) == (len(traffic), len(traffic))


@pytest.mark.slow
def test_map_without_calls_describes_sampling_of_requests(service, tenant):
    spans = [with_tracestate(span(kind=INTERNAL, start=START), QUARTER) for _ in range(3)]
    service.feed([request({"cron": spans})], tenant=tenant)

    answer = service.get("/api/v1/service-map", RANGE, tenant=tenant)
    topology = service.get("/api/v1/topology", RANGE, tenant=tenant)

    for graph in (answer, topology):
        assert graph["nodes"][0]["requests"] == 12
        assert graph["meta"]["sampling"] == {"stored": 3, "adjusted": 12}


@pytest.mark.slow
def test_latency_groups_are_weighted_separately(service, tenant):
    often = [span(kind=SERVER, start=START, duration=10, attributes={"route": "/a"}) for _ in range(3)]
    rare = with_tracestate(span(kind=SERVER, start=START, duration=30, attributes={"route": "/a"}), QUARTER)
    other = span(kind=SERVER, start=START, duration=50, attributes={"route": "/b"})
    service.feed([request({"web": [*often, rare, other]})], tenant=tenant)

    answer = service.get("/api/v1/latency", {**WHOLE, "group_by": "route"}, tenant=tenant)

    numbers = [
        (series["group"]["route"], series["points"][0]["requests"], series["points"][0]["p50"])
        for series in answer["series"]
    ]
    assert numbers == [("/a", 7, 30), ("/b", 1, 50)]
    assert [series["n"] for series in answer["series"]] == [4, 1]
    assert answer["meta"]["sampling"] == {"stored": 5, "adjusted": 8}


@pytest.mark.slow
def test_trace_search_counts_stored_spans(service, tenant):
    root = with_tracestate(span(kind=SERVER, start=START, error=True), QUARTER)
    child = with_tracestate(span(kind=CLIENT, parent=root, start=START), QUARTER)
    service.feed([request({"web": [root, child]})], tenant=tenant)

    answer = service.get("/api/v1/traces", RANGE, tenant=tenant)

    assert (answer["total"], answer["traces"][0]["spans"], answer["traces"][0]["errors"]) == (1, 2, 1)
    assert answer["meta"]["sampling"] is None


@pytest.mark.slow
def test_drawings_mark_estimates(service, tenant):
    def draw(path, form):
        return service.response(f"/api/v1/{path}", {"format": form}, tenant=tenant).text

    now = current_time()
    service.feed([request({"web": [span(kind=SERVER, start=now - SECOND)]})], tenant=tenant)
    drawings = [draw(path, form) for path in ("service-map", "topology") for form in ("dot", "mermaid")]
    service.feed([request({"web": [with_tracestate(span(kind=SERVER, start=now - SECOND), QUARTER)]})], tenant=tenant)
    sampled_drawings = [draw(path, form) for path in ("service-map", "topology") for form in ("dot", "mermaid")]

    assert [text for text in drawings if '"1, p95' not in text or "≈" in text] == []
    assert [text for text in sampled_drawings if '"≈5, p95' not in text] == []


def with_tracestate(original, trace_state):
    copy = Span()
    copy.CopyFrom(original)
    copy.trace_state = trace_state
    return copy


def total(traffic):
    return sum((sample.weight for sample in traffic), Fraction(0))


def is_rounded(answer, expected, *, times=1):
    """Whether it is the sum of `times` rounded numbers that add up to the expected one."""
    return abs(answer - expected) <= Fraction(times, 2) + expected / 10**9


def check_sampling(traffic, answer):
    more = total(traffic) - len(traffic)
    if answer is None:
        assert more <= Fraction(1, 2) + total(traffic) / 10**9
    else:
        assert more >= Fraction(1, 2) - total(traffic) / 10**9
        assert answer["stored"] == len(traffic)
        assert is_rounded(answer["adjusted"], total(traffic))


def check_counts(traffic, answer, errors):
    assert is_rounded(answer, total(traffic))
    assert is_rounded(errors, total(sample for sample in traffic if sample.error))


def check_numbers(traffic, answer):
    errors = total(sample for sample in traffic if sample.error)
    check_counts(traffic, answer["requests"], answer["errors"])
    assert answer["rate"] * 600 == pytest.approx(float(total(traffic)), rel=1e-9)
    assert answer["error_ratio"] == pytest.approx(float(errors / total(traffic)), rel=1e-9)
    check_latency(traffic, answer["latency_ns"], error=BOUND)


def check_latency(traffic, answer, *, error):
    values = [(sample.duration, sample.weight) for sample in traffic]
    names = [name for name in answer if name.startswith("p") and name[1:2].isdigit()]
    assert len(names) >= len(LEVELS)
    for name in names:
        expected = percentile(values, float(name[1:]))
        assert abs(answer[name] - expected) <= error * expected + 0.5 + 1e-6, (name, expected, answer, traffic)
    assert (answer["n"], answer["max"]) == (len(traffic), max(sample.duration for sample in traffic))


def check_apdex(traffic, answer):
    """Between that with a threshold that is lower and one that is higher by the sketch's error."""

    def apdex(limit):
        fast = total(sample for sample in traffic if sample.duration <= limit)
        slow = total(sample for sample in traffic if limit < sample.duration <= 4 * limit)
        return float((fast + slow / 2) / total(traffic))

    assert apdex(APDEX_T * (1 - BOUND)) - 1e-9 <= answer <= apdex(APDEX_T * (1 + BOUND)) + 1e-9


def check_heatmap(traffic, answer):
    assert is_rounded(sum(row["n"] for row in answer["rows"]), total(traffic), times=len(answer["rows"]))
    assert [row["n"] for row in answer["rows"]] == answer["columns"][0]["counts"]
    for row in answer["rows"]:
        least, most = (
            total(
                sample
                for sample in traffic
                if row["above_ns"] * (1 + off) < sample.duration <= row["up_to_ns"] * (1 - off)
            )
            for off in (1e-9, -1e-9)
        )
        if row["up_to_ns"] == 0:
            least = most = total(sample for sample in traffic if sample.duration == 0)
        assert least * (1 - Fraction(1, 10**9)) - Fraction(1, 2) <= row["n"]
        assert row["n"] <= most * (1 + Fraction(1, 10**9)) + Fraction(1, 2)


def without_arrival(answer):
    """Nodes without when they arrived."""
    return [{**node, "first_seen": None} for node in answer.get("nodes", [])]
