"""Cases for `spanhouse-run --profile`; the argument names one. They wait for samples, not for time."""

import asyncio
import gc
import os
import signal
import sys
import threading
import time
import weakref
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from opentelemetry import trace
from spanhouse_instrumentation.frameworks.stream import StreamSpan
from spanhouse_instrumentation.profiling import interpreter
from spanhouse_instrumentation.profiling.attributes import describe
from spanhouse_instrumentation.profiling.sampler import StackSampler
from spanhouse_instrumentation.sampling.tentative_span import TentativeSpan

[sampler] = [item for item in gc.get_objects() if type(item) is StackSampler]
tracer = trace.get_tracer("shop")
blocking_sleep = time.sleep
STACKS = "spanhouse.profile.stacks"


def read_stacks(span=None):
    """Return the stacks that an open span has so far."""
    profile = sampler._tracker.profiles[weakref.ref(span or trace.get_current_span())]
    return describe(Counter(profile.samples.copy())).get(STACKS, "")


def is_sampled(text, span=None):
    """Return whether the slowest stack of an open span contains a text."""
    return text in read_stacks(span).partition("\n")[0]


@contextmanager
def expect(text):
    with tracer.start_as_current_span("request") as span:
        yield span
    assert text in span.attributes[STACKS]


def pay():
    while not is_sampled("pay ("):
        time.sleep(0.02)


def block(span):
    while not is_sampled("[event loop blocked by];", span):
        blocking_sleep(0.02)


def thread():
    with expect("pay (slow_spans.py:"):
        pay()


def thread_pool():
    with expect("pay ("), ThreadPoolExecutor() as pool:
        pool.submit(pay).result()


def tasks():
    async def prices():
        while not is_sampled("prices ("):
            yield await asyncio.sleep(0.02)

    async def endpoint():
        async for _ in prices():
            pass

    async def middleware():
        await asyncio.gather(endpoint(), endpoint())

    with expect("prices ("):
        asyncio.run(middleware())


def blocked_event_loop():
    async def blocker(span):
        with tracer.start_as_current_span("other", context={}):
            block(span)

    async def bystander():
        with expect(";block (") as span:
            await asyncio.create_task(blocker(span))

    asyncio.run(bystander())


def greenlets():
    import gevent.monkey

    gevent.monkey.patch_all(ssl=False)
    gevent.joinall([gevent.spawn(thread), gevent.spawn(thread)], raise_error=True)
    thread()

    def bystander():
        with expect(";block (") as span:
            gevent.spawn(block, span).get()

    gevent.spawn(bystander).get()


def short_children():
    with expect("[in a short child span]") as span:
        while "[in a short child span]" not in read_stacks(span):
            with tracer.start_as_current_span("SELECT"):
                time.sleep(0.01)


def call_that_keeps_the_gil():
    def derive_key(span):
        while not is_sampled("[interpreter held by]", span):
            pow(3, 1 << 10_000, (1 << 4096) - 1)

    with expect("[seen after a long call]") as span:
        # Without the span, also if threads are instrumented.
        with trace.use_span(trace.INVALID_SPAN):
            holder = threading.Thread(target=derive_key, args=(span,))
            holder.start()
        while holder.is_alive():
            time.sleep(0.02)


def work_between_system_calls():
    def score():
        for _ in range(50_000):
            pass

    sys.setswitchinterval(100)  # now only the sampler's own interval can interrupt `score`
    with expect("score ("):
        while "score (" not in read_stacks():
            score()
            time.sleep(0)


def tentative_span():
    span = TentativeSpan(trace.INVALID_SPAN_CONTEXT, "request", trace.SpanKind.SERVER, lambda *_: None)
    with trace.use_span(span, end_on_exit=True):
        pay()
    assert "pay (" in span.attributes[STACKS]


def streamed_response():
    activation = tracer.start_as_current_span("request")
    span = activation.__enter__()
    pay()
    stream = StreamSpan(span)
    stream.deactivate(activation)
    assert span.is_recording()
    stream.close()
    assert "pay (" in span.attributes[STACKS]


def fork():
    thread()
    with sampler._switch_interval.shortened():
        if (pid := os.fork()) == 0:
            assert (interpreter.getswitchinterval(), gc.isenabled()) == (0.005, True)
            thread()
            os._exit(0)
    assert os.waitpid(pid, 0)[1] == 0


def settings_of_the_program():
    with sampler._switch_interval.shortened():
        assert sys.getswitchinterval() == 0.005
        sys.setswitchinterval(0.25)
    assert sys.getswitchinterval() == interpreter.getswitchinterval() == 0.25
    gc.disable()
    thread()
    assert not gc.isenabled()


def hidden_thread_without_signals():
    thread()
    assert len(threading.enumerate()) == len(sys._current_frames()) == 1
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    os.kill(os.getpid(), signal.SIGUSR1)
    assert signal.sigwait([signal.SIGUSR1]) == signal.SIGUSR1


def abandoned_span():
    with tracer.start_as_current_span("request", end_on_exit=False):
        pay()
    while sampler._tracker.profiles:
        time.sleep(0.02)


def full_span():
    attributes = {f"key{number}": number for number in range(126)}
    with tracer.start_as_current_span("request", attributes=attributes) as span:
        pay()
    assert dict(span.attributes) == attributes


globals()[sys.argv[1]]()
