"""The scheduler in simulated time. The target of a check is a function of the second at which an attempt starts."""

import asyncio
import selectors

import pytest
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.scheduler import Scheduler

SECOND = 10**9


class Simulation(selectors.DefaultSelector):
    """A selector that advances the time instead of waiting. `jump` is the difference of the unix time from it."""

    def __init__(self, seconds_since_collector=0, poll_interval=None):
        super().__init__()
        self.now, self.jump = 0.0, 0
        self.points, self.spans, self.attempts, self.targets = [], [], [], {}
        self.scheduler = Scheduler(
            location="eu",
            targets=[],
            emit=lambda points, spans: (self.points.extend(points), self.spans.extend(spans)),
            clock=lambda: round((self.now + self.jump) * SECOND),
            seconds_since_collector=lambda: seconds_since_collector,
            poll_interval=poll_interval,
            probe=self._probe,
        )

    def select(self, timeout=None):
        self.now += timeout
        return []

    def check(self, name="shop", target=lambda _: None, *, offset=5, takes=0.5, **keys):
        self.targets[name] = target, takes
        return {"name": name, "type": "http", "interval_ms": 30_000, "offset_ms": offset * 1000} | keys

    def run(self, seconds, *checks, events=()):
        async def main():
            task = asyncio.create_task(self.scheduler.run())
            for at, event in events:
                loop.call_at(at, event)
            await asyncio.sleep(seconds)
            assert task.cancel()

        self.scheduler.update(checks)
        loop = asyncio.SelectorEventLoop(self)
        loop.time = lambda: self.now
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            runner.run(main())

    def results(self, name="shop"):
        """Return `up`, or the type of the error, by the second at which the run was due."""
        points = [point for point in self.points if point.attributes.get("check.name") == name]
        durations = [point for point in points if point.metric.name == "probe.duration"]
        return {
            point.at // SECOND: point.exemplar.attributes.get("error.type", "up") if point.exemplar else "up"
            for point in durations
        }

    def values(self, metric):
        return [point.value for point in self.points if point.metric.name == metric]

    async def _probe(self, attempt):
        target, takes = self.targets[attempt.check.name]
        self.attempts.append((round(self.now), attempt))
        error = target(self.now)
        await asyncio.sleep(takes)
        attempt.phase = "resolve" if error == "not_allowed" else "connect"
        attempt.phases[attempt.phase] = takes
        attempt.failure = error and Failure(error, "the cause")


@pytest.fixture
def simulation():
    return Simulation()


def failing(start=0, end=1000, error="refused"):
    return lambda now: error if start <= now < end else None


def test_runs_are_dated_with_their_offset_and_write_no_span(simulation):
    simulation.run(200, simulation.check(interval_ms=90_000))
    assert simulation.results() == {5: "up", 95: "up", 185: "up"}
    assert (simulation.values("probe.success"), simulation.values("probe.duration")) == ([1] * 3, [0.5] * 3)
    assert simulation.values("probe.http.duration")[:5] == [0, 0.5, 0, 0, 0]
    assert simulation.points[0].attributes == {"check.name": "shop", "check.type": "http", "check.location": "eu"}
    assert simulation.spans == []
    assert all(attempt.traceparent.endswith("-00") for _, attempt in simulation.attempts)


def test_run_is_skipped_while_the_previous_one_is_in_progress(simulation):
    simulation.run(110, simulation.check(takes=40))
    assert simulation.results() == {5: "up", 65: "up"}


def test_check_fails_only_if_its_retry_fails(simulation):
    simulation.run(60, simulation.check(target=failing(0, 36), takes=1, expect={"newer": 1}, newer=1))
    assert [at for at, _ in simulation.attempts] == [5, 8, 35, 38]
    assert (simulation.results(), simulation.values("probe.success")) == ({5: "refused", 35: "up"}, [0, 1])
    assert [span.error for span in simulation.spans] == ["the cause", ""]


def test_failure_has_a_span_that_is_the_parent_of_the_retry(simulation):
    simulation.run(30, simulation.check(target=failing()) | {"target": "https://ann:pw@shop.example/a?key=k"})
    (span,), exemplar = simulation.spans, simulation.points[1].exemplar
    assert simulation.attempts[1][1].traceparent == f"00-{span.trace_id.hex()}-{span.span_id.hex()}-01"
    assert (exemplar.trace_id, exemplar.span_id) == (span.trace_id, span.span_id)
    assert exemplar.attributes == {"error.type": "refused", "error.message": "the cause", "check.phase": "connect"}
    assert span.attributes == simulation.points[0].attributes | exemplar.attributes | {
        "check.target": "https://shop.example/a",
        "user_agent.synthetic.type": "test",
    }
    assert [name for _, name in span.events] == ["connect", "failed: the cause"] * 2


def test_each_run_of_a_check_with_a_service_is_traced(simulation):
    simulation.run(90, simulation.check(target=failing(60, error="not_allowed"), service="shop"))
    parents = [f"00-{span.trace_id.hex()}-{span.span_id.hex()}-01" for span in simulation.spans]
    assert parents == [attempt.traceparent for _, attempt in simulation.attempts[:2]]
    assert simulation.spans[0].attributes["peer.service"] == "shop"


def test_unknown_result_has_no_values_and_no_retry(simulation):
    simulation.run(30, simulation.check(target=failing(error="permission")))
    assert [point.value for point in simulation.points] == [None, None]
    assert (simulation.results(), len(simulation.attempts), simulation.spans) == ({5: "permission"}, 1, [])


def test_peer_has_its_own_metrics(simulation):
    simulation.run(30, simulation.check(peer="b"))
    assert [point.metric.name for point in simulation.points] == ["probe.peer.success", "probe.peer.duration"]
    assert simulation.points[0].attributes == {"peer.id": "b", "check.location": "eu"}


@pytest.mark.parametrize(
    ("at", "delay", "expected"), [(5.1, 0.2, "refused"), (5.1, 0.4, "late"), (6, 0.4, "refused"), (7.9, 0.4, "late")]
)
def test_failure_is_unknown_if_the_loop_was_late_during_an_attempt(simulation, at, delay, expected):
    def block():
        simulation.now += delay

    simulation.run(30, simulation.check(target=failing()), events=[(at, block)])
    assert simulation.results() == {5: expected}
    assert bool(simulation.spans[0].error) == (expected == "refused")


@pytest.mark.parametrize("start", range(31, 61, 4))
@pytest.mark.parametrize("length", [40, 55])
def test_lost_connection_is_never_down_with_a_reference(simulation, start, length):
    outage = failing(start, start + length)
    simulation.run(180, simulation.check(target=outage), simulation.check("gw", outage, offset=20, reference=True))
    assert set(simulation.results().values()) == set(simulation.results("gw").values()) == {"up", "isolated"}


@pytest.mark.parametrize(
    ("errors", "expected"),
    [(["refused", None], "refused"), (["permission"], "refused"), (["permission", "timeout"], "isolated")],
)
def test_failure_counts_unless_all_usable_references_fail(simulation, errors, expected):
    references = [simulation.check(f"r{n}", failing(error=error), reference=True) for n, error in enumerate(errors)]
    simulation.run(60, simulation.check(target=failing()), *references)
    assert simulation.results() == {5: expected, 35: expected}


def test_old_failure_of_a_reference_hides_no_outage(simulation):
    reference = simulation.check("gw", failing(0, 10), offset=1, interval_ms=3_600_000, reference=True)
    simulation.run(100, simulation.check(target=failing()), reference)
    assert simulation.results() == {5: "isolated", 35: "isolated", 65: "refused", 95: "refused"}


def test_failures_at_the_same_time_share_the_test_of_references(simulation):
    checks = [simulation.check(f"c{n}", failing()) for n in range(20)]
    simulation.run(15, *checks, simulation.check("gw", offset=20, reference=True))
    assert sum(attempt.check.reference for _, attempt in simulation.attempts) == 1


def test_failure_is_unknown_when_nothing_has_responded_for_two_intervals():
    simulation = Simulation(seconds_since_collector=61)
    simulation.run(100, simulation.check(target=failing()), simulation.check("other", failing(30), offset=1))
    assert simulation.results() == {5: "refused", 35: "refused", 65: "isolated", 95: "isolated"}


@pytest.mark.parametrize(("pause", "poll_interval"), [(33, None), (330, 300)])
def test_pause_between_requests_for_checks_is_no_isolation(pause, poll_interval):
    simulation = Simulation(seconds_since_collector=pause, poll_interval=poll_interval)
    simulation.run(30, simulation.check(target=failing(error="timeout"), takes=10, interval_ms=10_000))
    assert simulation.results() == {5: "timeout"}


def test_update_adds_changes_and_removes_checks(simulation, caplog):
    kept, removed = simulation.check("kept"), simulation.check("removed")
    after = [kept, simulation.check(offset=20), simulation.check("new"), {"name": "broken", "interval_ms": "1s"}]
    simulation.run(60, kept, removed, simulation.check(), events=[(5.2, lambda: simulation.scheduler.update(after))])
    runs = {name: list(simulation.results(name)) for name in simulation.targets}
    assert runs == {"kept": [5, 35], "removed": [5], "shop": [5, 20, 50], "new": [35]}
    assert "cannot schedule the check 'broken'" in caplog.text


@pytest.mark.parametrize(("jump", "expected"), [(3000, [5, 3065]), (-3000, [5, -2935])])
def test_runs_continue_after_the_clock_jumps(simulation, jump, expected):
    simulation.run(70, simulation.check(), events=[(10, lambda: setattr(simulation, "jump", jump))])
    assert list(simulation.results()) == expected


def test_edited_check_runs_soon_and_results_name_their_definition(simulation):
    check = simulation.check(interval_ms=600_000, fingerprint=1)
    simulation.run(700, check, events=[(100, lambda: simulation.scheduler.update([check | {"fingerprint": 2}]))])
    results = [point for point in simulation.points if point.metric.name == "probe.success"]
    fingerprints = {point.at // SECOND: point.exemplar.attributes["check.fingerprint"] for point in results}
    assert fingerprints == {5: 1, 125: 2, 605: 2}
