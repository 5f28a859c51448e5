import asyncio
import gc
import sys
import threading
import weakref
from types import FrameType

import pytest
from greenlet import getcurrent, greenlet
from spanhouse_instrumentation.profiling import frames


def test_variables_do_not_outlive_a_function_that_was_read():
    def request():
        variable = set()
        return weakref.ref(variable), frames.read_thread(threading.get_ident())

    variable, positions = request()

    assert request.__code__ in dict(positions)
    assert variable() is None


def test_no_collection_begins_while_frames_are_read():
    """Python 3.11 would read freed memory. Each of the frames needs an allocation, which could begin one."""
    collections = []

    def descend(depth):
        if depth:
            return descend(depth - 1)
        collections.clear()
        frames.read_thread(threading.get_ident())
        return collections.count("start")

    thresholds = gc.get_threshold()
    gc.callbacks.append(lambda phase, _: collections.append(phase))
    gc.set_threshold(20, 1_000_000)
    try:
        assert descend(500) < 10
    finally:
        gc.set_threshold(*thresholds)
        gc.callbacks.pop()
    assert gc.isenabled()


@pytest.mark.parametrize("read", [frames.read_greenlet, frames.is_running, frames.has_waiting_parent])
def test_no_variable_holds_a_frame_or_greenlet(read):
    """Another thread can run at each line, and end the function or free the greenlet."""
    waiting = greenlet(lambda: getcurrent().parent.switch())
    waiting.switch()
    types = set()

    def record(frame, *_):
        if frame.f_globals is vars(frames):
            types.update(map(type, frame.f_locals.values()))
        return record

    previous = sys.gettrace()
    sys.settrace(record)
    try:
        read(weakref.ref(waiting))
    finally:
        sys.settrace(previous)

    assert weakref.ref in types
    assert not types & {FrameType, greenlet}


def test_ended_threads_and_greenlets_have_no_stack():
    ended = greenlet(lambda: None)
    ended.switch()
    freed = weakref.ref(greenlet())

    assert frames.read_greenlet(weakref.ref(ended)) == frames.read_greenlet(freed) == frames.read_thread(0) == []


def test_only_a_waiting_coroutine_is_read():
    async def request():
        assert frames.read_coroutine(coroutine) == []
        await asyncio.sleep(0)

    coroutine = request()
    coroutine.send(None)
    assert [code.co_name for code, _ in frames.read_coroutine(coroutine)][:2] == ["request", "sleep"]
    coroutine.close()
    assert frames.read_coroutine(coroutine) == []
