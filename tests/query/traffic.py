"""Repeated traces for the tests of findings."""

from tests.support.clock import NOW
from tests.support.spans import MILLISECOND, SECOND, key_values, request, span

START = (NOW // (60 * SECOND) - 30) * 60 * SECOND
RANGE = {"from": START, "to": START + 600 * SECOND}
RESOURCE = {"service.version": "1", "deployment.environment": "test"}


class Traffic:
    """The spans of several runs of a scenario, ten seconds apart. Times are milliseconds since the start of a run."""

    def __init__(self, scenario, runs=6):
        self.requests = []
        for number in range(runs):
            self.number = number
            scenario(self)

    def add(self, service, kind, parent=b"", at=0, ms=100, *, scope="", resource=RESOURCE, state="", **fields):
        start = START + self.number * 10 * SECOND + at * MILLISECOND
        item = span(kind=kind, parent=parent, start=start, duration=ms * MILLISECOND, **fields)
        item.trace_state = state
        export = request({service: [item]})
        export.resource_spans[0].resource.attributes.extend(key_values(resource))
        export.resource_spans[0].scope_spans[0].scope.name = scope
        self.requests.append(export)
        return export.resource_spans[0].scope_spans[0].spans[0]
