"""The bytes that have arrived from each other peer. Each is a series, and other peers choose their names."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from time import monotonic

from opentelemetry.metrics import CallbackOptions, MeterProvider, Observation, get_meter

from spanhouse_instrumentation.errors import warn_once

_IDLE_SECONDS = 600
_MAX_REPORTED = 256
_MAX_LINKS = 10_000  # the SDK never frees the memory of a series


@dataclass(slots=True)
class _Link:
    attributes: dict[str, str]
    size: int = 0
    used_at: float = 0.0


class LinkTraffic:
    """Totals by channel and sender. Only those in use are reported, so peers that have left make room for others."""

    def __init__(self) -> None:
        self._links: dict[tuple[str, str], _Link] = {}

    def add(self, channel: str, sender: str, size: int) -> None:
        link = self._links.get((channel, sender))
        if link is None:
            if len(self._links) >= _MAX_LINKS:
                warn_once(f"this peer has had {_MAX_LINKS} links; the bandwidth of further ones is not measured")
                return
            attributes = {"spanhouse.channel": channel, "spanhouse.hop.from": sender}
            link = self._links.setdefault((channel, sender), _Link(attributes))
        link.size += size
        link.used_at = monotonic()

    def observe(self, _: CallbackOptions) -> list[Observation]:
        since = monotonic() - _IDLE_SECONDS
        links = [link for link in self._links.copy().values() if link.used_at > since]
        if len(links) > _MAX_REPORTED:
            warn_once(f"more than {_MAX_REPORTED} links are in use; only the bandwidth of the busiest is reported")
            links.sort(key=lambda link: link.size, reverse=True)
        return [Observation(link.size, link.attributes) for link in links[:_MAX_REPORTED]]


@cache
def observe_link_traffic(provider: MeterProvider | None) -> LinkTraffic:
    """Return the totals that a provider exports. They are shared, because it ignores a second counter of one name."""
    traffic = LinkTraffic()
    get_meter("spanhouse.peers", meter_provider=provider).create_observable_counter(
        "spanhouse.peers.link.io", [traffic.observe], "By", "Size of the messages from each peer."
    )
    return traffic
