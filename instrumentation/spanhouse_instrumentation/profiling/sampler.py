"""The thread that samples slow spans, and its hooks in OpenTelemetry."""

from __future__ import annotations

import sys
from functools import partial, wraps
from random import Random
from time import monotonic, thread_time  # by name, because the program's tests may replace them
from typing import Any
from weakref import ref

from opentelemetry.context import _RUNTIME_CONTEXT, Context
from opentelemetry.sdk.trace import Span, SpanLimits
from opentelemetry.trace.propagation import _SPAN_KEY

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.forks import reset_in_children
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.profiling.attributes import describe
from spanhouse_instrumentation.profiling.frames import restore_collector
from spanhouse_instrumentation.profiling.interpreter import LATE_SECONDS, DelayDetector, SwitchInterval, native_threads
from spanhouse_instrumentation.profiling.round import Round
from spanhouse_instrumentation.profiling.tracker import Tracker
from spanhouse_instrumentation.sampling.tentative_span import TentativeSpan
from spanhouse_instrumentation.threads import start_unnamed_thread

_MIN_PAUSE = 0.01
_MAX_JITTER = 0.004
_PAUSE_PER_AGE = 0.02  # an old span needs fewer samples per second
_CPU_SHARE = 0.03  # of one core


class StackSampler:
    """A sampler for the spans that run longer than `threshold` seconds. Its thread starts with the first span."""

    def __init__(self, threshold: float, own_packages: tuple[str, ...]) -> None:
        self._threshold = threshold
        self._own_packages = own_packages
        self._default_limits = SpanLimits()
        self._switch_interval = SwitchInterval()
        self._reset()

    def install(self) -> None:
        self._patch_context(_RUNTIME_CONTEXT)
        self._patch_end(Span)
        self._patch_end(TentativeSpan)
        when_imported("asyncio", self._patch_asyncio)
        sys.getswitchinterval = self._switch_interval.get
        sys.setswitchinterval = self._switch_interval.set
        reset_in_children(self._reset)

    def _reset(self) -> None:
        # The parent's thread may have been in a round at the time of the fork.
        restore_collector()
        self._switch_interval.restore()
        self._tracker = Tracker(self._threshold)
        self._started = native_threads.allocate_lock()
        self._runners: dict[int, Any] = {}
        self._has_slow_spans = False

    def _patch_context(self, runtime: Any) -> None:
        """Follow the current span. A span processor would not see it move to the thread of a pool."""
        original_attach, original_detach = runtime.attach, runtime.detach
        get_context = runtime._current_context.get

        @suppress_errors(default=None)
        def follow(previous_context: Context | None) -> None:
            previous_span = previous_context.get(_SPAN_KEY) if previous_context else None
            self._tracker.follow(get_context().get(_SPAN_KEY), previous_span)
            if not self._started.locked() and self._tracker.profiles and self._started.acquire(blocking=False):
                start_unnamed_thread(partial(self._run, DelayDetector(), monotonic()), native_threads)

        def attach(context: Context) -> Any:
            previous_context = get_context()
            token = original_attach(context)
            follow(previous_context)
            return token

        def detach(token: Any) -> None:
            original_detach(token)
            follow(None)

        runtime.attach, runtime.detach = attach, detach

    def _patch_end(self, span_class: Any) -> None:
        """Set the attributes before a span ends. The SDK freezes them before it calls span processors."""
        original_end = span_class.end

        @wraps(original_end)
        def end(span: Any, end_time: int | None = None) -> None:
            self._set_attributes(span)
            original_end(span, end_time)

        span_class.end = end

    def _patch_asyncio(self, asyncio: Any) -> None:
        for module in (asyncio, asyncio.events):  # uvloop calls the first, and asyncio the second
            call_before(module, "_set_running_loop", lambda _, loop: self._tracker.follow_loop(loop))

    @suppress_errors(default=None)
    def _set_attributes(self, span: Any) -> None:
        if not (samples := self._tracker.close(ref(span))):
            return
        limits: Any = getattr(span, "_limits", self._default_limits)
        attributes = describe(samples, limits.max_span_attribute_length)
        max_count = limits.max_span_attributes
        if max_count is not None and len(span.attributes) + len(attributes) > max_count:
            # The SDK would make room by dropping the program's attributes.
            warn_once("a slow span has no room for its stacks; raise OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT")
        else:
            span.set_attributes(attributes)

    def _run(self, detector: DelayDetector, start: float) -> None:
        timer = native_threads.allocate_lock()  # gevent replaces `time.sleep`
        timer.acquire()
        random = Random()  # noqa: S311
        due, cost = start + self._threshold, 0.0
        while True:
            cpu_before = thread_time()
            timer.acquire(timeout=max(0.0, due - monotonic()))
            if self._has_slow_spans and monotonic() - due < LATE_SECONDS:
                # A thread usually gets the GIL when another makes a system call, which would then get the time of
                # all short computations before it. So take the GIL again, at a random moment.
                with self._switch_interval.shortened():
                    timer.acquire(timeout=random.uniform(0, _MAX_JITTER))
            pause = self._sample(detector, due)
            previous_cost, cost = cost, thread_time() - cpu_before
            due = monotonic() + limit_pause(pause, cost, previous_cost)

    @suppress_errors(default=1.0)
    def _sample(self, detector: DelayDetector, due: float) -> float:
        """Take one sample of each slow span, and return the seconds until the next one is needed."""
        now = monotonic()
        delay = detector.explain(now - due)
        profiles = self._tracker.profiles.copy().values()
        slow_profiles = [profile for profile in profiles if now > profile.sampled_until]
        self._has_slow_spans = bool(slow_profiles)
        last_runners, self._runners = self._runners, {}
        if slow_profiles:
            current_round = Round(now, delay, self._own_packages, last_runners)
            current_round.read(self._tracker)
            self._runners = current_round.runners
            for profile in slow_profiles:
                profile.add(current_round.choose_stacks(profile), now)
        self._tracker.remove_abandoned()
        ages = [now - profile.start for profile in profiles]
        pauses = [max(self._threshold - age, age * _PAUSE_PER_AGE) for age in ages]
        return min([self._threshold, *pauses])


def limit_pause(pause: float, cost: float, previous_cost: float) -> float:
    """Lengthen a pause to limit the sampler's CPU time. One costly round may just have had a garbage collection."""
    return max(_MIN_PAUSE, pause, min(cost, previous_cost) / _CPU_SHARE)
