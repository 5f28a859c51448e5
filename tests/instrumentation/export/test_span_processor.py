import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from opentelemetry import trace
from opentelemetry.instrumentation.utils import is_instrumentation_enabled
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.sampling import ALWAYS_OFF
from spanhouse_instrumentation.export.span_processor import QueueConfig, SpanhouseSpanProcessor

from tests.instrumentation.spans.recording_exporter import RecordingExporter
from tests.support.polling import MAX_SECONDS, eventually

LONG_DELAY = 3600.0


@pytest.fixture
def exporter():
    exporter = RecordingExporter()
    yield exporter
    exporter.is_responding.set()


def create_tracer(processor):
    provider = TracerProvider(shutdown_on_exit=False)
    provider.add_span_processor(processor)
    return provider.get_tracer("tests")


def end_spans(tracer, *names):
    for name in names:
        tracer.start_span(name).end()


def test_full_batch_is_exported_immediately_and_rest_by_flush(exporter):
    processor = SpanhouseSpanProcessor(exporter, queue_config=QueueConfig(batch_size=3, delay=LONG_DELAY))
    end_spans(create_tracer(processor), "a", "b", "c", "d")
    eventually(lambda: exporter.batches == [["a", "b", "c"]])
    assert processor.force_flush()
    assert exporter.batches == [["a", "b", "c"], ["d"]]
    processor.shutdown()


def test_incomplete_batch_is_exported_after_delay(exporter):
    processor = SpanhouseSpanProcessor(exporter, queue_config=QueueConfig(delay=0.01))
    end_spans(create_tracer(processor), "a")
    eventually(lambda: exporter.names == ["a"])
    processor.shutdown()


def test_unsampled_spans_are_not_exported(exporter):
    processor = SpanhouseSpanProcessor(exporter)
    provider = TracerProvider(ALWAYS_OFF, shutdown_on_exit=False)
    provider.add_span_processor(processor)
    end_spans(provider.get_tracer("tests"), "a")
    assert processor.force_flush()
    assert exporter.batches == []


def test_full_queue_drops_and_counts_spans(exporter, caplog):
    exporter.is_responding.clear()
    processor = SpanhouseSpanProcessor(exporter, queue_config=QueueConfig(size=2, batch_size=1, delay=LONG_DELAY))
    tracer = create_tracer(processor)
    end_spans(tracer, "blocked")
    exporter.was_called.wait()
    end_spans(tracer, "waiting", "waiting too", "dropped", "dropped too")
    assert processor.counts.dropped == 2
    exporter.is_responding.set()
    assert processor.flush(MAX_SECONDS)
    assert exporter.names == ["blocked", "waiting", "waiting too"]
    assert ["OTEL_BSP_MAX_QUEUE_SIZE" in line for line in caplog.messages] == [True]
    processor.shutdown()


def test_flush_respects_timeout(exporter):
    exporter.is_responding.clear()
    processor = SpanhouseSpanProcessor(exporter)
    end_spans(create_tracer(processor), "a")
    assert not processor.flush(0.05)
    exporter.is_responding.set()
    assert processor.flush(MAX_SECONDS)
    assert exporter.names == ["a"]
    processor.shutdown()


@pytest.mark.slow
def test_simultaneous_first_spans_can_be_flushed_by_their_threads(exporter):
    for _ in range(20):
        processor = SpanhouseSpanProcessor(exporter)
        tracer = create_tracer(processor)
        barrier = threading.Barrier(4)

        def work(tracer, processor, barrier):
            barrier.wait(MAX_SECONDS)
            end_spans(tracer, "a")
            return processor.force_flush(MAX_SECONDS * 1000)

        with ThreadPoolExecutor(4) as threads:
            flushes = [threads.submit(work, tracer, processor, barrier) for _ in range(4)]
        assert all(flush.result() for flush in flushes)
        processor.shutdown()
    assert len(exporter.names) == 80


@pytest.mark.slow
def test_signal_handler_can_flush_at_any_time(exporter):
    processor = SpanhouseSpanProcessor(exporter, queue_config=QueueConfig(batch_size=2))
    tracer = create_tracer(processor)
    end_spans(tracer, "first")  # A signal between the first span and the start of its thread would wait in vain.
    results = []
    finished = threading.Event()

    def interrupt():
        while not finished.is_set():
            os.kill(os.getpid(), signal.SIGUSR1)
            time.sleep(0.0005)

    previous_handler = signal.signal(signal.SIGUSR1, lambda *_: results.append(processor.flush(MAX_SECONDS)))
    thread = threading.Thread(target=interrupt)
    try:
        thread.start()
        names = [str(number) for number in range(2000)]
        for name in names:
            end_spans(tracer, name)
            if int(name) % 100 == 0:
                assert processor.flush(MAX_SECONDS)
        eventually(lambda: len(results) > 20)
    finally:
        finished.set()
        thread.join()
        signal.signal(signal.SIGUSR1, previous_handler)
    assert processor.flush(MAX_SECONDS)
    assert all(results)
    assert ["first", *names] == exporter.names
    processor.shutdown()


@pytest.mark.slow
def test_flush_at_exit_closes_blocked_exporter(exporter):
    exporter.is_responding.clear()
    processor = SpanhouseSpanProcessor(
        exporter, queue_config=QueueConfig(batch_size=1, delay=LONG_DELAY), exit_timeout=10 * LONG_DELAY
    )
    end_spans(create_tracer(processor), "blocked", "second", "third")
    exporter.was_called.wait()
    assert processor.flush_at_exit(0.1)
    assert exporter.is_closed
    assert exporter.names == ["second", "third"]
    processor.shutdown()  # does not wait for the blocked exporter again, which would take hours
    exporter.is_responding.set()
    eventually(lambda: sorted(exporter.names) == ["blocked", "second", "third"])


@pytest.mark.slow
def test_later_exit_waits_for_reopened_exporter(exporter):
    exporter.is_responding.clear()
    processor = SpanhouseSpanProcessor(exporter)
    tracer = create_tracer(processor)
    end_spans(tracer, "a")
    processor.flush_at_exit(0.1)
    exporter.is_responding.set()
    assert processor.flush(MAX_SECONDS)

    exporter.is_closed = False
    exporter.is_responding.clear()
    end_spans(tracer, "b")
    threading.Timer(0.3, exporter.is_responding.set).start()

    assert processor.flush_at_exit(LONG_DELAY)
    assert (exporter.names, exporter.is_closed) == (["a", "b"], False)
    processor.shutdown()


def test_successful_flush_at_exit_keeps_exporter_open(exporter):
    processor = SpanhouseSpanProcessor(exporter)
    tracer = create_tracer(processor)
    end_spans(tracer, "a")
    assert processor.flush_at_exit(10)
    assert not exporter.is_closed
    end_spans(tracer, "b")
    processor.shutdown()
    assert (exporter.names, exporter.is_closed) == (["a", "b"], True)


def test_shutdown_drops_later_spans_and_stops_thread(exporter):
    def is_running():
        return any(thread.name == "spanhouse-spans" for thread in threading.enumerate())

    processor = SpanhouseSpanProcessor(exporter)
    tracer = create_tracer(processor)
    assert not is_running()
    end_spans(tracer, "a")
    assert is_running()
    processor.shutdown()
    processor.shutdown()
    end_spans(tracer, "b")
    assert processor.force_flush()
    assert (exporter.names, processor.counts.dropped) == (["a"], 1)
    eventually(lambda: not is_running())


def test_exporter_runs_without_instrumentation_and_context():
    states = []

    class InspectingExporter(RecordingExporter):
        def export(self, batch):
            states.append((is_instrumentation_enabled(), trace.get_current_span().get_span_context().is_valid))

    processor = SpanhouseSpanProcessor(InspectingExporter())
    with create_tracer(processor).start_as_current_span("request"):
        end_spans(create_tracer(processor), "a")
        assert processor.force_flush()
    assert states == [(False, False)]
    processor.shutdown()
