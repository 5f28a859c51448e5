"""Spans as `spanhouse-run --profile` sends them."""

from tests.support.clock import current_time
from tests.support.spans import SECOND, SERVER, key_values, request, span

RETRY = "order (app.py:9);retry_payment (shop.py:46);~Event.wait (threading.py:629)"
BLOCKED = "[event loop blocked by];report (app.py:30);ask_legacy_host (shop.py:51)"


def sampled_span(stacks, *, name="GET /order", seconds_ago=60):
    start = current_time() - seconds_ago * SECOND
    return span(name, kind=SERVER, start=start, duration=SECOND, attributes={"spanhouse.profile.stacks": stacks})


def sampled_request(spans, *, version="1"):
    export = request({"shop": spans}, version=version)
    export.resource_spans[0].resource.attributes.extend(key_values({"spanhouse.profile.after_ms": 100}))
    return export
