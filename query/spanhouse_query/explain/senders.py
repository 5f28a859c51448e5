"""The resources of the examined spans, and the places in which they run."""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from spanhouse_calls.groups import Integers

from spanhouse_query.explain.answer import PlaceType
from spanhouse_query.explain.forest import Forest
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.resources import read_resources

PLACE_KEYS: dict[PlaceType, tuple[str, ...]] = {
    "version": ("service.version",),
    "instance": ("k8s.pod.name", "service.instance.id", "host.name"),
    "node": ("k8s.node.name", "host.name"),
    "zone": ("cloud.availability_zone",),
    "region": ("cloud.region",),
}
"""Among places that fit equally well, the first type is the most probable cause."""

_MAX_RESOURCES = 2000


class Place(NamedTuple):
    """A value of a resource attribute. Only versions and instances belong to one service."""

    type: PlaceType
    attribute: str
    value: str
    service: str


class Sender(NamedTuple):
    service: str
    attributes: dict[str, str]

    def place(self, type_: PlaceType) -> Place | None:
        service = self.service if type_ in ("version", "instance") else ""
        keys = (key for key in PLACE_KEYS[type_] if self.attributes.get(key))
        return next((Place(type_, key, self.attributes[key], service) for key in keys), None)


@dataclass(frozen=True, slots=True)
class Senders:
    """All senders, and the index of each span's sender."""

    all: list[Sender]
    of_span: Integers

    @classmethod
    def unknown(cls, forest: Forest) -> Senders:
        return cls([Sender("", {})], np.zeros(len(forest.spans), np.int64))

    def locate(self, type_: PlaceType) -> tuple[list[Place], Integers]:
        """Return the places of a type, and the index of each span's place, or -1."""
        numbers: dict[Place, int] = {}
        places = (sender.place(type_) for sender in self.all)
        of_sender = np.array([numbers.setdefault(place, len(numbers)) if place else -1 for place in places])
        return list(numbers), of_sender[self.of_span]


async def read_senders(context: RequestContext, forest: Forest) -> Senders:
    """Return the senders of the spans. Only the busiest ones have attributes."""
    ids, of_span, counts = np.unique(forest.spans.resource_id, return_inverse=True, return_counts=True)
    resources = await read_resources(context, ids[np.argsort(-counts)[:_MAX_RESOURCES]].tolist())
    senders = {id_: Sender(stored.service, dict(stored.attributes.pairs)) for id_, stored in resources.items()}
    return Senders([senders.get(id_, Sender("", {})) for id_ in ids.tolist()], of_span)
