"""A run of a check, and the points and the span that report it."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import get_args

from spanhouse_agent.checks.attempt import Attempt, Phase
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.telemetry import Attributes, Exemplar, Metric, Point, Span

_SUCCESS = Metric("probe.success", "", "Whether the check succeeded")
_DURATION = Metric("probe.duration", "s", "Duration of the last attempt of the check")
_HTTP_DURATION = Metric("probe.http.duration", "s", "Duration of a phase of an HTTP check, summed over redirects")
_STATUS = Metric("probe.http.status_code", "", "Status of the last HTTP response")
_EXPIRY = Metric("probe.ssl.earliest_cert_expiry", "", "Unix time at which the first certificate of the chain expires")
_LAG = Metric("probe.kafka.lag", "{message}", "Messages of the topic that the consumer group has not committed")
_PEER_SUCCESS = Metric("probe.peer.success", "", "Whether another agent was reachable")
_PEER_DURATION = Metric("probe.peer.duration", "s", "Duration of the check of another agent")


@dataclass(slots=True)
class Run:
    """The attempts of a check that was due at one time. Times are unix nanoseconds.

    A run is traced if its check names a service, and otherwise from its retry on. So checks that succeed create no
    traces unless they are wanted, each failure has one, and a request is sampled only if its parent span is written.
    """

    check: Check
    location: str
    due: int
    attempts: list[tuple[int, Attempt]] = field(default_factory=list)
    failure: Failure | None = None
    trace_id: bytes = field(default_factory=lambda: os.urandom(16))
    span_id: bytes = field(default_factory=lambda: os.urandom(8))

    def next_traceparent(self) -> str:
        if self.check.service or self.attempts:
            return f"00-{self.trace_id.hex()}-{self.span_id.hex()}-01"
        return unsampled_traceparent()

    def report(self, end: int) -> tuple[list[Point], list[Span]]:
        # An attempt that the agent could not make would be counted as a call of the service.
        has_reached_service = any(attempt.phases.keys() - {"resolve"} for _, attempt in self.attempts)
        if len(self.attempts) > 1 or (self.check.service and has_reached_service):
            return self._points(Exemplar(self._cause(), self.trace_id, self.span_id)), [
                self._span(end),
                *self._step_spans(),
            ]
        return self._points(Exemplar(self._cause()) if self.failure else None), []

    def _points(self, exemplar: Exemplar | None) -> list[Point]:
        check, last = self.check, self.attempts[-1][1]
        is_unknown = self.failure is not None and self.failure.is_unknown
        success, duration = (None, None) if is_unknown else (float(self.failure is None), last.duration)
        if check.peer:
            labels: Attributes = {"peer.id": check.peer, "check.location": self.location}
            return [
                Point(_PEER_SUCCESS, self.due, success, labels),
                Point(_PEER_DURATION, self.due, duration, labels, exemplar=exemplar),
            ]
        labels = self._identity()
        # As a label, the fingerprint would begin new series with each edit.
        revision = Exemplar({"check.fingerprint": check.fingerprint}) if check.fingerprint else None
        points = [
            Point(_SUCCESS, self.due, success, labels, exemplar=revision),
            Point(_DURATION, self.due, duration, labels, exemplar=exemplar),
        ]
        if is_unknown:
            return points
        if last.lag is not None:
            queue = {"topic": check.target.partition("/")[2], "group": check.group}
            points.append(Point(_LAG, self.due, last.lag, {**labels, **queue}))
        if last.certificate_expiry is not None:
            points.append(Point(_EXPIRY, self.due, last.certificate_expiry, labels, exemplar=revision))
        if check.type == "http":
            points.append(Point(_STATUS, self.due, last.status or 0, labels))
            points += [
                Point(_HTTP_DURATION, self.due, last.phases.get(phase, 0.0), {**labels, "phase": phase})
                for phase in get_args(Phase)
            ]
        return points

    def _span(self, end: int) -> Span:
        check, last = self.check, self.attempts[-1][1]
        is_down = self.failure is not None and not self.failure.is_unknown
        # With `server.address` or `url.full`, each target would be on the service map, with nothing but its failures.
        attributes = {**self._identity(), "check.target": check.public_target, "user_agent.synthetic.type": "test"}
        if check.service:
            attributes["peer.service"] = check.service
        if check.peer:
            attributes["peer.id"] = check.peer
        if last.status:
            attributes["http.response.status_code"] = last.status
        if is_down:
            attributes |= self._cause()
        elif self.failure:
            attributes["check.unknown"] = self.failure.message
        return Span(
            name="check peer" if check.peer else f"check {check.name}",
            trace_id=self.trace_id,
            span_id=self.span_id,
            start=self.attempts[0][0],
            end=max(end, self.attempts[0][0]),
            attributes=attributes,
            error=self.failure.message if self.failure and is_down else "",
            events=[event for start, attempt in self.attempts for event in _events(start, attempt)],
        )

    def _step_spans(self) -> Iterator[Span]:
        """Yield a child span for each step of the sampled attempts. They have no URLs, which may contain values."""
        for attempt_start, attempt in self.attempts:
            for offset, step in attempt.steps if attempt.traceparent.endswith("-01") else ():
                start = attempt_start + round(offset * 1e9)
                attributes = {**self._identity(), "check.step": step.check.name, "user_agent.synthetic.type": "test"}
                if step.status:
                    attributes["http.response.status_code"] = step.status
                yield Span(
                    name=f"step {step.check.name}",
                    trace_id=self.trace_id,
                    span_id=bytes.fromhex(step.traceparent.split("-")[2]),
                    parent_id=self.span_id,
                    start=start,
                    end=start + round(step.duration * 1e9),
                    attributes=attributes,
                    error=step.failure.message if step.failure and step.is_down else "",
                    events=_events(start, step),
                )

    def _identity(self) -> Attributes:
        return {"check.name": self.check.name, "check.type": self.check.type, "check.location": self.location}

    def _cause(self) -> Attributes:
        if self.failure is None:
            return {}
        phase = self.attempts[-1][1].phase or ""
        return {"error.type": self.failure.type, "error.message": self.failure.message, "check.phase": phase}


def unsampled_traceparent() -> str:
    return f"00-{os.urandom(16).hex()}-{os.urandom(8).hex()}-00"


def _events(at: int, attempt: Attempt) -> list[tuple[int, str]]:
    """Return an event for the start of each phase, and for the failure."""
    events: list[tuple[int, str]] = []
    for phase, seconds in attempt.phases.items():
        events.append((at, phase))
        at += round(seconds * 1e9)
    return [*events, (at, f"failed: {attempt.failure.message}")] if attempt.failure else events
