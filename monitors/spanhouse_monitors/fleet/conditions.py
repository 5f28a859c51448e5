"""Downstream tiers that have stopped sending. They may be down, and then cannot alert about anything themselves."""

from __future__ import annotations

from collections import defaultdict

from spanhouse_query.interface.tenant_data import Reader

from spanhouse_monitors.condition import Condition
from spanhouse_monitors.fleet.lower_tiers import OLD_AGE, read_last_minutes, read_snapshots
from spanhouse_monitors.upstream.places import Place
from spanhouse_monitors.upstream.rollups import Origin


async def find_silent_regions(reader: Reader, now: int) -> list[Condition]:
    """Return a condition for each sender whose last snapshot is old."""
    last_minutes = await read_last_minutes(reader, now)
    silent = {sender: minute for sender, minute in last_minutes.items() if now - minute > OLD_AGE}
    regions: defaultdict[Origin, set[str]] = defaultdict(set)
    for key in await read_snapshots(reader, silent):
        if key.origin:
            regions[key.origin].add(Place.of(dict(key.attributes)).region)
    return [_build_condition(origin, ", ".join(sorted(names - {""}))) for origin, names in regions.items()]


def _build_condition(origin: Origin, region: str) -> Condition:
    # Small regions are sent without their names.
    name = region or origin.link or origin.sender
    labels = {"alertname": "RegionNotReporting", "severity": "error", "instance": name, "sender": origin.sender}
    annotations = {
        "summary": f"Region {name} is not reporting",
        "description": "Its Spanhouse is down or cannot reach this one. If it is down, nothing there raises alerts.",
    }
    labels |= {"region": region} if region else {}
    return Condition(labels=labels, annotations=annotations, since=origin.at + OLD_AGE, path="/network")
