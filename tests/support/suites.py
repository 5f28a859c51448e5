"""The requests of a test suite or of a release, written as lists of statements."""

import random

from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

USER = "SELECT * FROM users WHERE id = 7"
STOCK = "SELECT * FROM stock WHERE sku = 12"
CONTRACT = "SELECT * FROM contracts WHERE customer = 'acme'"


def write_requests(requests, *, start=NOW - 1000 * SECOND, version="1", times=None, failing=(), seed=0):
    """Return an OTLP request. requests: each has a name, its statements or URLs, and optionally attributes.

    A request without a name stands for calls outside any request. times: milliseconds by statement, by default 2.
    """
    spans, rng = [], random.Random(seed)
    for number, (name, texts, *attributes) in enumerate(requests):
        now = begin = start + number * SECOND // 2
        root = span(name, kind=SERVER, start=begin, attributes=dict(*attributes))
        for text in texts:
            duration = round((times or {}).get(text, 2) * MILLISECOND * rng.uniform(0.8, 1.2))
            is_url = text.startswith("http")
            values = {"url.full": text} if is_url else {"db.system.name": "postgresql", "db.query.text": text}
            options = {"start": now, "duration": duration, "error": text in failing, "attributes": values}
            spans.append(
                span("GET" if is_url else text.split()[0], kind=CLIENT, parent=root if name else b"", **options)
            )
            now += duration
        root.end_time_unix_nano = now + MILLISECOND
        spans += [root] if name else []
    return request({"shop": spans}, version=version)


def basket(count, *, is_slow=lambda number: False):
    """Return requests for a basket. Those of a customer with a contract read more."""
    return [
        ("GET /basket/", [USER] * 3 + [STOCK] * 20 + [CONTRACT], {"customer.tier": "contract", "n": number})
        if is_slow(number)
        else ("GET /basket/", [USER] * 3, {"customer.tier": "basic", "n": number})
        for number in range(count)
    ]
