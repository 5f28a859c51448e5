"""What an agent reports about itself, and the end of its series."""

from __future__ import annotations

import asyncio
import platform
import socket
import time
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import suppress
from urllib.parse import urlsplit

from spanhouse_agent import __version__
from spanhouse_agent.command.options import Options
from spanhouse_agent.telemetry import Attributes, Metric, Point

UPTIME = Metric("spanhouse.agent.uptime", "s", "Time since the agent started.")
CHECKS = Metric("spanhouse.agent.checks", "{check}", "Checks that are assigned to the agent.")
SPOOL_SIZE = Metric("spanhouse.agent.spool.size", "By", "Data that waits on disk for a collector.")
CLOCK_OFFSET = Metric("spanhouse.agent.clock.offset", "s", "Time by which the host's clock is ahead of the collector.")
DROPPED = Metric("spanhouse.agent.dropped", "{item}", "Points and spans that were lost.", "counter")

ADDRESS, CAPABILITIES = "spanhouse.agent.address", "spanhouse.agent.capabilities"

_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64", "armv7l": "arm32", "i686": "x86", "ppc64le": "ppc64"}


def describe_resource(options: Options, agent_id: str, address: str) -> Attributes:
    attributes: Attributes = {
        "service.name": "spanhouse-agent",
        "service.instance.id": agent_id,
        "service.version": __version__,
        "host.name": options.host_name,
        "host.arch": _ARCHITECTURES.get(platform.machine(), platform.machine()),
        "os.type": platform.system().lower(),
        "cloud.region": options.region,
        "cloud.availability_zone": options.zone,
        "spanhouse.agent.location": options.location,
        "spanhouse.agent.coordinates": options.coordinates,
        ADDRESS: address,
        "spanhouse.agent.interval": round(options.interval * 1000),
    }
    return {key: value for key, value in attributes.items() if value}


async def follow_address(collectors: Sequence[str], *, retry: float, refresh: float = 300) -> AsyncIterator[str]:
    """Yield the local address, and each later one: DHCP and temporary IPv6 addresses change it. Pauses are seconds."""
    known = ""
    while True:
        if (address := await asyncio.to_thread(_find_address, collectors)) and address != known:
            yield (known := address)
        await asyncio.sleep(refresh if known else retry)


def _find_address(collectors: Sequence[str]) -> str:
    """Return the local address of the route to the first collector that has one, or nothing. This blocks."""
    for url in map(urlsplit, collectors):
        with suppress(OSError, UnicodeError):
            for family, kind, _, _, address in socket.getaddrinfo(
                url.hostname, url.port or 443, type=socket.SOCK_DGRAM
            ):
                with suppress(OSError), socket.socket(family, kind) as route:
                    route.connect(address)  # sends no packet
                    return str(route.getsockname()[0])
    return ""


async def follow_intervals(intervals: Mapping[str, float]) -> AsyncIterator[set[str]]:
    """Yield the names that are due, at first all. intervals: seconds by name."""
    next_times = dict.fromkeys(intervals, time.monotonic())
    while True:
        now = time.monotonic()
        due_names = {name for name, at in next_times.items() if at <= now}
        for name in due_names:
            # Without drift, intervals of 10 s and 30 s share a request. After a pause, missed turns are left out.
            next_times[name] = max(next_times[name] + intervals[name], now + intervals[name] / 2)
        yield due_names
        await asyncio.sleep(min(next_times.values()) - time.monotonic())


def count_dropped(totals: Mapping[str, int], previous: Mapping[str, int], start: int, now: int) -> Iterator[Point]:
    """Yield the differences between two totals of lost data."""
    for reason, total in totals.items():
        if count := total - previous.get(reason, 0):
            yield Point(DROPPED, now, count, {"reason": reason}, start)


class OpenSeries:
    """The series of the last report. Queries show the last value of a series for minutes, unless it is ended."""

    def __init__(self) -> None:
        self._points: dict[tuple[object, ...], Point] = {}

    def replace(self, points: Sequence[Point], now: int) -> list[Point]:
        """Return the points that the last report did not have, and one without a value for each series that ends."""
        current = {(point.metric, *point.attributes.items()): point for point in points}
        ends = [
            # Two points of a series in the same millisecond would count as one.
            Point(point.metric, max(now, point.at + 1_000_000), None, point.attributes, point.start)
            for series, point in self._points.items()
            if series not in current and point.value is not None and point.metric.kind != "counter"
        ]
        reported = {id(point) for point in self._points.values()}
        new_points = [point for point in points if id(point) not in reported]
        self._points = current
        return [*new_points, *ends]
