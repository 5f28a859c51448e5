"""Counts of new peer ids by network. A peer counts them itself, so that it need not export ids or addresses."""

from __future__ import annotations

from collections import Counter, deque
from functools import cache
from ipaddress import ip_network
from time import monotonic

from opentelemetry.metrics import CallbackOptions, MeterProvider, Observation, get_meter

from spanhouse_instrumentation.errors import warn_once
from spanhouse_instrumentation.peers.recent_messages import RecentMessages
from spanhouse_instrumentation.privacy.actions import MASK, ip_prefix

_WINDOW_SECONDS = 300
_MAX_IDS = 10_000
# Each reported network is a series, so only those that stand out are reported.
_MIN_IDS, _MIN_SHARE = 5, 0.05
# `is_private` lacks the shared range of Kubernetes and VPNs, and includes tunnels that anybody can use, such as 6to4.
_PRIVATE_IPV4 = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16")
_PRIVATE_NETWORKS = [ip_network(text) for text in (*_PRIVATE_IPV4, "fc00::/7", "fe80::/10", "::1")]


class Newcomers:
    """The ids that have connected from public networks for the first time in the last five minutes."""

    def __init__(self) -> None:
        self._started_at = monotonic()
        self._known_ids = RecentMessages(_MAX_IDS)
        self._arrivals: deque[tuple[float, str]] = deque(maxlen=_MAX_IDS)

    def add(self, peer: str, address: str) -> None:
        network = ip_prefix(address)
        if not peer or network == MASK:
            warn_once("cannot count a new peer; `opened` needs both its id and its IP address, without a port")
            return
        if any(map(ip_network(network).overlaps, _PRIVATE_NETWORKS)):
            return
        _, is_new = self._known_ids.add(str(hash(peer)))  # the other peer chooses the length of its id
        # After a start, all ids are new.
        if is_new and monotonic() - self._started_at >= _WINDOW_SECONDS:
            self._arrivals.append((monotonic(), network))

    def observe(self, _: CallbackOptions) -> list[Observation]:
        since = monotonic() - _WINDOW_SECONDS
        counts = Counter(network for at, network in self._arrivals.copy() if at > since)
        minimum = max(_MIN_IDS, _MIN_SHARE * counts.total())
        return [Observation(count, {"network": network}) for network, count in counts.items() if count >= minimum]


@cache
def observe_newcomers(provider: MeterProvider | None) -> Newcomers:
    """Return the counts that a provider exports. They are shared, because it ignores a second gauge of one name."""
    newcomers = Newcomers()
    get_meter("spanhouse.peers", meter_provider=provider).create_observable_gauge(
        "spanhouse.peers.new_ids", [newcomers.observe], "{peer}", "New ids from a network in the last five minutes."
    )
    return newcomers
