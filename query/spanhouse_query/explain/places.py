"""The search for an instance, node, zone or version to which changes are confined, also across services."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np
from spanhouse_calls.groups import Integers

from spanhouse_query.explain.answer import SharedPlace
from spanhouse_query.explain.finding import Finding, most_frequent, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.senders import PLACE_KEYS, Place, Senders
from spanhouse_query.traces.statistics import MIN_Z, share_z

_MIN_SHARE = 0.8
_MIN_LEAD = 0.4
_AS_GOOD = 0.9


def blame_shared_place(forest: Forest, senders: Senders, findings: Sequence[Finding]) -> list[Finding]:
    """Join the findings of the place with the highest score, and give them to its most affected service.

    So a database is no cause if it is slow for one instance of its caller, and fast for the others.
    """
    confined: defaultdict[Place, dict[int, Finding]] = defaultdict(dict)
    for type_ in PLACE_KEYS:
        places, place_of_span = senders.locate(type_)
        for index, finding in enumerate(findings):
            for number, service in _find_places(forest, place_of_span, finding):
                confined[places[number]].setdefault(index, replace(finding, node=service))
    scores = {place: sum(finding.score for finding in own.values()) for place, own in confined.items()}
    if not scores:
        return list(findings)
    place = next(place for place, score in scores.items() if score >= _AS_GOOD * max(scores.values()))
    joined = confined[place]
    first, *others = sorted(joined.values(), key=lambda finding: -finding.score)
    services = list(dict.fromkeys(finding.node for finding in (first, *others)))
    shared = _describe(forest, senders, place, services)
    if added_ns := first.evidence.added_ns:
        unaffected = forest.in_window[first.unaffected].sum() if first.is_mean_of_all else 0
        shared.added_ns = round(added_ns * (1 + unaffected / len(first.affected)))
    return [
        replace(finding, node=first.node, other="", shared=shared) if index in joined else finding
        for index, finding in enumerate(findings)
    ]


def _find_places(forest: Forest, place_of_span: Integers, finding: Finding) -> Iterator[tuple[int, str]]:
    """Yield the places that most affected spans have, unlike the others of the window, each with its service."""
    if not len(finding.affected):
        return
    # Spans of other services differ in more than their place.
    service, others = forest.spans.service, finding.unaffected
    others = others[forest.in_window[others] & (service[others] == most_frequent(service[finding.affected]))]
    if not len(others):
        return
    affected, unaffected = (_list_ends(forest, spans, finding) for spans in (finding.affected, others))
    for end in affected:
        place = most_frequent(place_of_span[end])
        hits, other_hits = ((place_of_span[ends] == place).any(axis=0) for ends in (affected, unaffected))
        is_confined = place >= 0 and hits.mean() >= max(_MIN_SHARE, other_hits.mean() + _MIN_LEAD)
        if is_confined and share_z(other_hits.sum(), len(other_hits), hits.sum(), len(hits)) >= MIN_Z:
            yield place, forest.names[most_frequent(forest.spans.service[affected[place_of_span[affected] == place]])]


def _list_ends(forest: Forest, spans: Integers, finding: Finding) -> Integers:
    """Return a row with one span of each trace. Calls between services have a second row for their other end."""
    spans = spans[np.unique(forest.trace[spans], return_index=True)[1]]
    if not finding.evidence.callee:
        return spans[np.newaxis]
    return np.stack([spans, np.where(forest.callee[spans] >= 0, forest.callee[spans], forest.parent[spans])])


def _describe(forest: Forest, senders: Senders, place: Place, services: list[str]) -> SharedPlace:
    names = " and ".join(map(shown, services)) if len(services) <= 3 else f"{len(services)} services"
    if place.type == "instance":
        running = [senders.all[index] for index in np.unique(senders.of_span[forest.in_window]).tolist()]
        zones = {own.place("instance"): own.place("zone") for own in running if own.service == place.service}
        zone = f", {shown(own.value)}" if (own := zones[place]) else ""
        text = f"one of {len(zones)} instances of {names} ({shown(place.value)}{zone})"
    elif place.type == "version":
        text = f"version {shown(place.value)} of {names}"
    else:
        text = f"the {place.type} {shown(place.value)} (with {names})"
    return SharedPlace(type=place.type, attribute=place.attribute, value=place.value, services=services, text=text)
