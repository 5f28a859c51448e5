"""Traces that tests write span by span. Times are milliseconds within a trace."""

import random

from tests.query.explain.shop import BASELINE, WINDOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, span


class Trace:
    def __init__(self, spans, number, is_window, interval):
        self.number, self.is_window = number, is_window
        self._first = (WINDOW if is_window else BASELINE) + round(number * interval * SECOND)
        self._spans, self._random = spans, random.Random(2 * number + is_window)

    def time(self, before, after=None):
        return (after if after and self.is_window else before) * self._random.lognormvariate(0, 0.15)

    def add(self, service, name, kind, start, end, parent=b"", *, is_lost=False, **options):
        times = {"start": self._first + round(start * MILLISECOND), "duration": round((end - start) * MILLISECOND)}
        own = span(name, kind=kind, parent=parent, **times, **options)
        self._spans += [] if is_lost else [(service, own)]
        return own

    def root(self, end, name="GET /page", **options):
        return self.add("web", name, SERVER, 0, end, **options)

    def call(self, root, callee, start, end, name="GET /items", *, error=False, lost=None):
        client = self.add("web", "GET", CLIENT, start, end, root, error=error, is_lost=lost == CLIENT)
        self.add(callee, name, SERVER, start + 0.5, end - 0.5, client, error=error, is_lost=lost == SERVER)

    def query(self, root, start, end):
        self.add("web", "SELECT", CLIENT, start, end, root, attributes={"db.system.name": "postgresql"})
