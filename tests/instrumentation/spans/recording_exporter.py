import threading

from tests.instrumentation.spans.sdk_spans import decode_spans
from tests.support.polling import MAX_SECONDS


class RecordingExporter:
    """An exporter that stores the names of spans.

    While `is_responding` is not set, `export` blocks, unless the exporter is closed.
    """

    def __init__(self):
        self.batches = []
        self.is_responding = threading.Event()
        self.is_responding.set()
        self.was_called = threading.Event()
        self.is_closed = False

    def export(self, batch):
        self.was_called.set()
        if not self.is_closed:
            assert self.is_responding.wait(MAX_SECONDS)
        self.batches.append([span.name for span in decode_spans(batch)])

    def close(self, timeout):
        assert timeout >= 0
        self.is_closed = True

    @property
    def names(self):
        return [name for batch in self.batches for name in batch]
