"""Downstream tiers that have stopped sending. They may be down, and then cannot alert about anything themselves."""

from collections import defaultdict
from collections.abc import Iterable

from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import DAY_MS

from spanhouse_monitors.condition import Condition, Verdict
from spanhouse_monitors.fleet.lower_tiers import OLD_AGE, read_last_minutes, read_snapshots
from spanhouse_monitors.upstream.places import Place
from spanhouse_monitors.upstream.rollups import Origin

# Users cannot remove a region that they have closed. A week outlasts a long weekend.
_MAX_SILENCE = 7 * DAY_MS
_PATH = "/network"


async def find_silent_regions(reader: Reader, alerts: Iterable[ExternalAlert], now: int) -> Verdict:
    """Find the senders whose last snapshot is old. alerts: those that fire, which outlast the last snapshot."""
    last_minutes = await read_last_minutes(reader, now)
    silent = {sender: minute for sender, minute in last_minutes.items() if now - minute > OLD_AGE}
    regions: defaultdict[Origin, set[str]] = defaultdict(set)
    for key in await read_snapshots(reader, silent):
        if key.origin:
            regions[key.origin].add(Place.of(dict(key.attributes)).region)
    conditions = [_build_condition(origin, ", ".join(sorted(names - {""}))) for origin, names in regions.items()]
    unlisted = (alert for alert in alerts if alert.labels["sender"] not in last_minutes)
    conditions += [Condition.continuing(alert, _PATH) for alert in unlisted if now - alert.starts_at < _MAX_SILENCE]
    return Verdict(conditions, lambda labels: "recovered" if labels["sender"] in last_minutes else "no data")


def _build_condition(origin: Origin, region: str) -> Condition:
    # Small regions are sent without their names.
    name = region or origin.link or origin.sender
    labels = {"alertname": "RegionNotReporting", "severity": "error", "instance": name, "sender": origin.sender}
    annotations = {
        "summary": f"Region {name} is not reporting",
        "description": "Its Spanhouse is down or cannot reach this one. If it is down, nothing there raises alerts.",
    }
    labels |= {"region": region} if region else {}
    return Condition(labels=labels, annotations=annotations, since=origin.at + OLD_AGE, path=_PATH)
