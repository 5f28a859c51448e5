"""Regions and zones, and the merging of those that have too few hosts to be sent."""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

REGION, ZONE = "cloud.region", "cloud.availability_zone"


class Place(NamedTuple):
    """A zone, the rest of a region if `zone` is empty, or the rest of all nodes if both are."""

    region: str = ""
    zone: str = ""

    def attributes(self, prefix: str = "") -> dict[str, str]:
        return {prefix + REGION: self.region, prefix + ZONE: self.zone}

    @classmethod
    def of(cls, attributes: Mapping[str, str], prefix: str = "") -> Place:
        return cls(attributes.get(prefix + REGION, ""), attributes.get(prefix + ZONE, ""))


def merge_small_places(nodes: Mapping[Place, int], min_nodes: int) -> dict[Place, Place]:
    """Return the group of each place: itself, its region or everything, whichever first has enough nodes."""
    in_region: Counter[str] = Counter()
    for place, count in nodes.items():
        in_region[place.region] += count
    return {
        place: place if count >= min_nodes else Place(place.region if in_region[place.region] >= min_nodes else "")
        for place, count in nodes.items()
    }
