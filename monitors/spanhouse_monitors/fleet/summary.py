"""The response of the fleet, from the histograms of snapshots."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from spanhouse_query.interface.services import judge_region
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_monitors.checks.state import State
from spanhouse_monitors.fleet.answers import (
    DistributionAnswer,
    FleetAnswer,
    GroupAnswer,
    Level,
    LinkAnswer,
    PlaceAnswer,
    SummaryAnswer,
)
from spanhouse_monitors.fleet.lower_tiers import OLD_AGE
from spanhouse_monitors.fleet.snapshot import CHECKS, CPU, DISK, LINK_DURATION, LINKS, MEMORY, NODES, PEER
from spanhouse_monitors.nodes.node import STATUSES
from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.places import Place
from spanhouse_monitors.upstream.rollups import Key, Origin


@dataclass(slots=True)
class _Group:
    nodes: Counter[str] = field(default_factory=Counter)
    checks: Counter[str] = field(default_factory=Counter)
    histograms: defaultdict[str, Histogram] = field(default_factory=lambda: defaultdict(Histogram))
    origins: set[Origin | None] = field(default_factory=set)


def summarize(histograms: Iterable[tuple[Key, Histogram]], level: Level, now: int) -> FleetAnswer:
    """Merge the snapshots of this store and of downstream tiers."""
    total = _Group()
    groups: defaultdict[Place, _Group] = defaultdict(_Group)
    links: defaultdict[tuple[Place, Place], defaultdict[str, Histogram]] = defaultdict(lambda: defaultdict(Histogram))
    for key, histogram in histograms:
        attributes = dict(key.attributes)
        place = _place(attributes, level)
        if key.metric == NODES:
            groups[place].origins.add(key.origin)
            for group in (total, groups[place]):
                group.nodes[attributes.get("status", "")] += histogram.count
        elif key.metric == CHECKS and attributes.get("level") in (level, "total"):
            group = groups[place] if attributes["level"] == level else total
            group.checks[attributes.get("state", "")] += histogram.count
        elif key.metric in (LINKS, LINK_DURATION) and place != (peer := _place(attributes, level, PEER)):
            links[place, peer][key.metric].add(histogram)
            total.histograms[key.metric].add(histogram)
        elif key.metric in (LINKS, CPU, MEMORY, DISK):
            for group in (total, groups[place]):
                group.histograms[key.metric].add(histogram)
    return FleetAnswer(
        level=level,
        total=_describe(total),
        groups=[_describe_group(place, group, now) for place, group in sorted(groups.items()) if group.origins],
        links=[_describe_link(*places, link) for places, link in sorted(links.items())],
    )


def _place(attributes: Mapping[str, str], level: Level, prefix: str = "") -> Place:
    place = Place.of(attributes, prefix)
    return place if level == "zone" else Place(place.region)


def _describe(group: _Group) -> SummaryAnswer:
    # A node that was shut down is no failure.
    running, links = group.nodes.total() - group.nodes["stopped"], group.histograms[LINKS]
    connectivity = _count_reachable(links) / links.count if links.count else 1.0
    # Connectivity alone makes a region degraded, but watchers that are silent themselves say nothing about it.
    is_silent = group.nodes["down"] + group.nodes["not_reporting"] == running
    status = judge_region(group.nodes["healthy"] / running, 0 if is_silent else connectivity) if running else "unknown"
    return SummaryAnswer(
        status=status,
        nodes_total=group.nodes.total(),
        nodes={status: group.nodes[status] for status in STATUSES},
        connectivity=connectivity,
        cpu=_describe_distribution(group.histograms[CPU]),
        memory=_describe_distribution(group.histograms[MEMORY]),
        disk=_describe_distribution(group.histograms[DISK]),
        checks={state: group.checks[state] for state in literals(State)},
    )


def _describe_group(place: Place, group: _Group, now: int) -> GroupAnswer:
    origins = sorted(origin for origin in group.origins if origin)
    at = min([now, *(origin.at for origin in origins)])
    return GroupAnswer(
        **place._asdict(),
        **dict(_describe(group)),
        is_local=None in group.origins,
        at=at,
        age_ns=(now - at) * MILLISECOND_NS,
        is_old=now - at > OLD_AGE,
        # The link is from another instance, and pages must not get a script as a URL.
        url=next((origin.link for origin in origins if origin.link.startswith(("http://", "https://"))), None),
    )


def _describe_distribution(histogram: Histogram) -> DistributionAnswer | None:
    if not (count := histogram.count):
        return None
    p50, p90, p99 = map(histogram.quantile, (0.5, 0.9, 0.99))
    return DistributionAnswer(
        count=count, avg=histogram.sum / count, min=histogram.min, max=histogram.max, p50=p50, p90=p90, p99=p99
    )


def _describe_link(source: Place, target: Place, histograms: Mapping[str, Histogram]) -> LinkAnswer:
    results, durations = histograms[LINKS], histograms[LINK_DURATION]
    return LinkAnswer(
        source=PlaceAnswer(**source._asdict()),
        target=PlaceAnswer(**target._asdict()),
        watchers=results.count,
        reachable=_count_reachable(results),
        duration_ns=round(durations.sum / durations.count * 1e9) if 0 < durations.sum < 1e9 else None,
    )


def _count_reachable(results: Histogram) -> int:
    return results.count - results.buckets[0]
