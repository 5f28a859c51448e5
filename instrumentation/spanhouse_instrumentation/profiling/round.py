"""One round of the sampler, which chooses the stacks that explain what each slow span is doing now."""

from __future__ import annotations

import sys
from collections import defaultdict
from typing import Any, NamedTuple
from weakref import ref

from spanhouse_instrumentation.profiling import frames
from spanhouse_instrumentation.profiling.interpreter import Delay
from spanhouse_instrumentation.profiling.stacks import Frame, Stack, shorten
from spanhouse_instrumentation.profiling.tracker import Profile, Tracker

_WAITS_FOR_OTHERS = frozenset({"wait", "_wait", "wait_for", "__aexit__", "join", "_wait_for_tstate_lock"})


class _Rank(NamedTuple):
    """The order among the threads and tasks of a span. Without it, `await call_next` of a middleware gets the blame."""

    is_in_span_itself: bool
    has_own_code: bool
    is_working: bool
    is_running: bool


class Round:
    """The stacks of all threads, greenlets and tasks with a slow span at one moment."""

    def __init__(self, now: float, delay: Delay, own_packages: tuple[str, ...], last_runners: dict[int, Any]) -> None:
        self._now = now
        self._holder, self._markers = delay
        self._own_packages = own_packages
        self._last_runners = last_runners
        self.runners: dict[int, Any] = {}  # for each thread with a busy event loop, what identifies its running task
        self._thread_stacks: dict[int, Stack] = {}
        self._candidates: defaultdict[Profile, list[tuple[_Rank, Stack]]] = defaultdict(list)

    def read(self, tracker: Tracker) -> None:
        if self._holder is not None:
            self._read_thread(self._holder)  # before it moves on
        self._read_workers(tracker)
        for thread_id, loop in tracker.loops.copy().items():
            self._read_tasks(tracker, thread_id, loop)

    def choose_stacks(self, profile: Profile) -> list[Stack]:
        candidates = self._candidates[profile]
        best_rank = max((rank for rank, _ in candidates), default=None)
        return [stack for rank, stack in candidates if rank == best_rank]

    def _read_workers(self, tracker: Tracker) -> None:
        waiting_greenlets = []
        for profile, thread_id, greenlet in tracker.workers.copy().values():
            if greenlet is None or frames.is_running(greenlet):
                self.runners[thread_id] = greenlet
                self._add(profile, thread_id, waits_for_tasks=thread_id in tracker.loops)
            elif self._find_slow(profile):
                waiting_greenlets.append((profile, thread_id, greenlet))
        for profile, thread_id, greenlet in waiting_greenlets:
            # The parent is gevent's event loop. It waits while another greenlet runs, here one without a span.
            if thread_id not in self.runners and frames.has_waiting_parent(greenlet):
                self.runners[thread_id] = [frame.function for frame in self._read_thread(thread_id)[:1]]
            self._add(profile, thread_id, shorten(frames.read_greenlet(greenlet), self._own_packages))

    def _read_tasks(self, tracker: Tracker, thread_id: int, loop: Any) -> None:
        asyncio = sys.modules["asyncio"]
        running_task = asyncio.current_task(loop)
        self.runners[thread_id] = running_task and ref(running_task)
        if running_task and (profile := tracker.find_for_task(running_task)):
            self._add(profile, thread_id)
        for task in asyncio.all_tasks(loop) - {running_task}:
            profile = tracker.find_for_task(task)
            if profile and self._find_slow(profile):
                future = getattr(task, "_fut_waiter", None)
                waits_for_tasks = isinstance(future, asyncio.Task) or hasattr(future, "_children")  # of `gather`
                stack = shorten(frames.read_coroutine(task.get_coro()), self._own_packages)
                self._add(profile, thread_id, stack, waits_for_tasks=waits_for_tasks)

    def _read_thread(self, thread_id: int) -> Stack:
        if thread_id not in self._thread_stacks:
            positions = frames.read_thread(thread_id)
            markers = self._markers if self._holder in (None, thread_id) else ()
            if markers and positions:
                code, line = positions[-1]
                # A long operator, such as `in`, keeps the GIL until the next function begins.
                if line == code.co_firstlineno:
                    positions.pop()
            self._thread_stacks[thread_id] = shorten(positions, self._own_packages) + markers
        return self._thread_stacks[thread_id]

    def _find_slow(self, profile: Profile | None) -> Profile | None:
        """Return the profile of the span, or else of its nearest ancestor, that has run longer than the threshold."""
        while profile and self._now <= profile.sampled_until:
            profile = profile.parent
        return profile

    def _add(
        self, profile: Profile, thread_id: int, waiting_stack: Stack | None = None, *, waits_for_tasks: bool = False
    ) -> None:
        """Add the stack of a waiting task or greenlet as a candidate for its span, or else the stack of the thread."""
        if (slow_profile := self._find_slow(profile)) is None:
            return
        stack = self._read_thread(thread_id) if waiting_stack is None else waiting_stack
        if not (code := [frame for frame in stack if frame.file]):
            return
        rank = _Rank(
            is_in_span_itself=slow_profile is profile,
            has_own_code=any(frame.is_own for frame in code),
            is_working=not waits_for_tasks and code[-1].function.rpartition(".")[2] not in _WAITS_FOR_OTHERS,
            is_running=waiting_stack is None,
        )
        is_idle_thread = rank.is_running and not rank.is_working
        if self._holder is not None and self._holder != thread_id and not is_idle_thread:
            stack = (Frame("[interpreter held by]"), *self._read_thread(self._holder))
        elif not rank.is_running and self._is_loop_blocked(thread_id):
            stack = (Frame("[event loop blocked by]"), *self._read_thread(thread_id))
        if not rank.is_in_span_itself:
            stack = (*stack, Frame("[in a short child span]"))
        self._candidates[slow_profile].append((rank, stack))

    def _is_loop_blocked(self, thread_id: int) -> bool:
        runner = self.runners.get(thread_id)
        return bool(runner) and (self._holder == thread_id or runner == self._last_runners.get(thread_id))
