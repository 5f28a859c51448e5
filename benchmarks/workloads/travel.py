"""A travel agency with wide data: spans of 30 attributes and 1 kB, events, and traces of about 200 spans.

    bodies = travel_spans().render(start, number)    # OTLP requests with SPANS_PER_CYCLE spans

Rendering only overwrites ids, timestamps and a prefix of unique values, so it costs about 3 µs a span.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache

import numpy as np

from benchmarks.load.templates import IdMask, RequestTemplate, batch_by_sdk
from benchmarks.workloads.otlp import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, Attributes, Event, Kind
from benchmarks.workloads.workload import GeneratedSpan, Workload

SPANS_PER_CYCLE = 20_000
# Each cycle replaces this prefix, so that ids of requests, sessions and bookings never repeat.
UNIQUE = "~unique~"

_SPANS_PER_TRACE = 200
_ATTRIBUTES = 30
_INSTANCES = 3
# Services call those of the next tier.
_TIERS = (
    ("web", "mobile", "partners"),
    ("search", "booking", "account", "itinerary", "checkout", "reviews"),
    ("flights", "hotels", "cars", "trains", "pricing", "loyalty", "payment", "ranking"),
    ("fares", "seats", "rooms", "currency", "fraud", "taxes", "geo", "photos", "ledger", "profiles"),
)
_CONSUMERS = {"bookings": "mailer", "price-changes": "indexer", "audit": "archiver"}
_ENTITIES = ("offers", "trips", "guests", "quotes", "tickets", "refunds")
_CITIES = ("AMS", "BCN", "CDG", "DXB", "FRA", "HND", "JFK", "LHR", "MEX", "NBO", "SIN", "SYD")
_EXCEPTIONS = ("TimeoutError", "ConnectionResetError", "KeyError", "SoldOutError")
_AGENT = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{}.0.0.0 Safari/537.36"


@dataclass(frozen=True)
class Cycle:
    """Requests that can be sent again and again as new data. Their items lie within 50 seconds of the start."""

    templates: Sequence[RequestTemplate]

    def render(self, start: int, number: int) -> list[bytes]:
        """Return the requests for a start in unix nanoseconds. Cycles with the same number have the same ids."""
        mask = IdMask.random(np.random.default_rng(number))
        prefix = mask.span_id[:4].tobytes().hex().encode()
        return [template.render(mask, start).replace(UNIQUE.encode(), prefix) for template in self.templates]


def travel_spans(packaging: Callable[[Workload], list[RequestTemplate]] = batch_by_sdk) -> Cycle:
    return Cycle(packaging(travel(1, SPANS_PER_CYCLE)))


@cache
def travel(seed: int, spans: int) -> Workload:
    """Generate traces through four tiers of services, with databases, caches and queues."""
    workload = Workload(seed, _INSTANCES)
    for _ in range(spans // _SPANS_PER_TRACE):
        _Trace(workload).add_request(None, tier=0, spans=_SPANS_PER_TRACE)
    workload.resources = [_describe_pod(resource) for resource in workload.resources]
    return workload


class _Trace:
    """Adds the spans of one trace. Children divide the time of their parent, and the number of spans that are left."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._random = workload.random
        self._baggage = _create_baggage(workload.random)

    def add_request(self, client: GeneratedSpan | None, tier: int, spans: int, service: str = "") -> None:
        """Add a server span with its descendants, which are `spans` together."""
        rng = self._random
        service = service or rng.choice(_TIERS[tier])
        method, entity = rng.choice(("GET", "GET", "POST")), rng.choice(_ENTITIES)
        attributes = {
            "http.request.method": method,
            "http.route": f"/{entity}/{{id}}",
            "url.path": f"/{entity}/{rng.randrange(10**6)}",
            "url.scheme": "http",
            "client.address": f"10.{rng.randrange(4)}.{rng.randrange(256)}.{rng.randrange(256)}",
            "user_agent.original": _AGENT.format(rng.randrange(120, 140)),
            "http.response.body.size": rng.randrange(50_000),
        }
        if client:
            time = (client.start + client.duration // 20, client.duration * 9 // 10)
        else:
            time = (self._workload.random_start(), self._workload.random_duration(600, spread=0.5))
        server = self._add(service, f"{method} /{entity}/{{id}}", SERVER, attributes, client, time)
        self._add_children(server, tier, spans - 1)

    def _add_children(self, parent: GeneratedSpan, tier: int, spans: int) -> None:
        rng, sizes = self._random, []
        can_call = tier + 1 < len(_TIERS)
        while spans:
            is_call = can_call and spans > 2 and rng.random() < 0.5
            sizes.append(rng.randint(3, min(spans, _SPANS_PER_TRACE // 3 ** (tier + 1))) if is_call else 1)
            if sizes[-1] == 1 and spans > 1 and rng.random() < 0.04:
                sizes[-1] = 2
            spans -= sizes[-1]
        start, time_per_span = parent.start, parent.duration // max(1, sum(sizes))
        for size in sizes:
            time = (start, int(size * time_per_span * rng.uniform(0.3, 1)))
            start += size * time_per_span
            if size == 1:
                self._add_leaf(parent, time)
            elif size == 2:
                self._add_message(parent, time)
            else:
                callee = rng.choice(_TIERS[tier + 1])
                attributes = {"http.request.method": "GET", "server.address": callee, "server.port": 8080}
                client = self._add(parent.service, "GET", CLIENT, attributes, parent, time)
                self.add_request(client, tier + 1, size - 1, callee)

    def _add_leaf(self, parent: GeneratedSpan, time: tuple[int, int]) -> None:
        rng, service = self._random, parent.service
        entity, choice = rng.choice(_ENTITIES), rng.random()
        if choice < 0.4:
            self._add(service, f"{rng.choice(('load', 'rank', 'render'))} {entity}", INTERNAL, {}, parent, time)
            return
        if choice < 0.7:
            system, database, operation = "redis", "cache", "GET"
            text = f"GET {entity}:{rng.randrange(10**5)}"
        else:
            system, database, operation = "postgresql", f"travel{len(service) % 3}", "SELECT"
            column, row = rng.choice(("id", "guest_id", "trip_id")), rng.randrange(10**6)
            text = f"SELECT id, state, price, updated_at FROM {entity} WHERE {column} = {row} LIMIT 50"
        attributes = {
            "db.system.name": system,
            "db.namespace": database,
            "db.operation.name": operation,
            "db.query.text": text,
            "db.response.returned_rows": rng.randrange(50),
        }
        self._add(service, f"{operation} {entity}", CLIENT, attributes, parent, time)

    def _add_message(self, parent: GeneratedSpan, time: tuple[int, int]) -> None:
        queue, consumer = self._random.choice(list(_CONSUMERS.items()))
        attributes = {
            "messaging.system": "kafka",
            "messaging.destination.name": queue,
            "messaging.message.id": f"{UNIQUE}{self._random.getrandbits(64):016x}",
        }
        producer = self._add(parent.service, f"send {queue}", PRODUCER, attributes, parent, time)
        later = (sum(time) + self._workload.random_duration(40), self._workload.random_duration(15))
        self._add(consumer, f"process {queue}", CONSUMER, attributes, producer, later)

    def _add(
        self,
        service: str,
        name: str,
        kind: Kind,
        attributes: Attributes,
        parent: GeneratedSpan | None,
        time: tuple[int, int],
    ) -> GeneratedSpan:
        """Add a span, and fill its attributes up to 30. time: its start and duration."""
        rng, (start, duration) = self._random, time
        events = [
            Event("cache lookup", duration * step // 3, {"cache.hit": rng.random() < 0.8, "cache.tier": step})
            for step in range(rng.choice((0, 0, 1, 2)))
        ]
        error = rng.choice(_EXCEPTIONS) if rng.random() < 0.002 else ""
        if error:
            events.append(Event("exception", duration, describe_exception(error, service)))
        if "http.request.method" in attributes:
            attributes = {**attributes, "http.response.status_code": 500 if error else 200}
        details = {
            "thread.id": rng.randrange(64),
            "code.function.name": f"{service}.{name.split()[0].lower()}",
            "travel.step.id": f"{UNIQUE}{rng.getrandbits(32):08x}",
            "travel.price": round(rng.uniform(20, 2000), 2),
            "travel.candidates": rng.randrange(300),
        }
        attributes = dict(list({**attributes, **details, **self._baggage}.items())[:_ATTRIBUTES])
        return self._workload.add_span(
            service, name, kind, attributes, parent=parent, start=start, duration=duration, events=events, error=error
        )


def describe_exception(name: str, service: str) -> Attributes:
    frames = "".join(f'  File "/app/{service}/step{n}.py", line {40 + n}, in run\n    step()\n' for n in range(12))
    stack = f"Traceback (most recent call last):\n{frames}{name}: cannot finish"
    return {"exception.type": name, "exception.message": "cannot finish", "exception.stacktrace": stack}


def _create_baggage(rng: random.Random) -> Attributes:
    """Return 25 attributes that all spans of a trace share."""
    return {
        "request.id": f"{UNIQUE}{rng.getrandbits(96):024x}",
        "session.id": f"{UNIQUE}{rng.getrandbits(32):08x}",
        "user.id": f"guest-{rng.randrange(10**6)}",
        "travel.origin": rng.choice(_CITIES),
        "travel.destination": rng.choice(_CITIES),
        "travel.guests": rng.randint(1, 6),
        "travel.nights": rng.randint(1, 21),
        "travel.class": rng.choice(("economy", "economy", "business", "first")),
        "travel.currency": rng.choice(("EUR", "USD", "JPY", "GBP")),
        "travel.is_member": rng.random() < 0.3,
        "travel.partner": f"partner-{rng.randrange(40)}",
        "app.locale": rng.choice(("en-US", "en-GB", "de-DE", "es-MX", "ja-JP")),
        "app.build": f"5.{rng.randrange(30, 36)}.0",
        **{f"flag.{rng.choice('abc')}{number}": rng.choice(("on", "off", "control")) for number in range(12)},
    }


def _describe_pod(resource: Attributes) -> Attributes:
    service, instance = str(resource["service.name"]), int(resource["process.pid"]) % _INSTANCES
    return {
        **resource,
        "deployment.environment.name": "production",
        "host.name": f"node-{(len(service) + instance) % 8}",
        "cloud.availability_zone": f"eu-west-1{'abc'[instance]}",
        "k8s.namespace.name": "travel",
        "k8s.deployment.name": service,
        "k8s.pod.name": f"{service}-6f7d9c-{instance}",
    }
