"""The difference between what a period has and what was sent for it."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence

from spanhouse_monitors.upstream.grouping import DEFAULT_ATTRIBUTES, find_small_groups, restrict
from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.ledger import Revision
from spanhouse_monitors.upstream.options import UpstreamOptions
from spanhouse_monitors.upstream.places import Place, merge_small_places
from spanhouse_monitors.upstream.rollups import Key, Origin, Rollups, build_key, decode_rollups, encode_rollups
from spanhouse_monitors.upstream.schedule import Period
from spanhouse_monitors.upstream.source import Reading


def revise(
    source: str, period: Period, reading: Reading, earlier: Sequence[Revision], sender: str, options: UpstreamOptions
) -> Revision:
    """Return the next revision of a period. It is dated one millisecond before the previous one."""
    former = dict(earlier[-1].places if earlier else {})
    # An addition lacks the nodes that have made a region large enough.
    large = {place: options.min_nodes for place, group in former.items() if group.region and reading.is_addition}
    # A zone stays in the group in which it was first sent, even if late nodes make it large enough for its own.
    places = merge_small_places({**_count_nodes(reading), **large}, options.min_nodes) | former
    totals: Rollups = defaultdict(Histogram)
    contributors: defaultdict[Key, set[int]] = defaultdict(set)
    for place, rollups in reading.histograms.items():
        for key, histogram in rollups.items():
            if key.metric in options.noise:  # from a downstream tier
                continue
            attributes = dict(key.attributes) | ({} if place is None else places[place].attributes())
            group = restrict(build_key(key.metric, key.unit, attributes, key.origin), period.attributes)
            totals[group].add(histogram)
            if place is not None:
                contributors[group] |= reading.contributors[place, key]
    has_added_attributes = not period.attributes <= DEFAULT_ATTRIBUTES
    sent: Rollups = defaultdict(Histogram)
    if has_added_attributes or not reading.is_addition:
        # The id in a request does not tell whether it is this store's own, because it changes with `members`.
        are_forwarded = any(key.origin for key in totals)
        for key, histogram in decode_rollups((own.body for own in earlier), are_forwarded=are_forwarded).items():
            sent[restrict(key, period.attributes)].add(histogram)
    if has_added_attributes:
        for group, rest in find_small_groups(contributors, sent, options.min_nodes).items():
            totals[rest].add(totals.pop(group))
            contributors[rest] |= contributors.pop(group)
    for group, nodes in contributors.items():
        if options.withholds and len(nodes) < options.min_nodes:
            del totals[group]
    deltas: Mapping[Key, Histogram]
    if reading.is_addition:
        deltas, inputs = totals, earlier[-1].inputs + reading.inputs
    else:
        # A correction would show the values of the few contributors that were late.
        final_keys = {key for key in sent if key.origin is None} if options.withholds else set()
        deltas = {key: delta for key in totals if key not in final_keys and (delta := totals[key].since(sent[key]))}
        inputs = reading.inputs
    number = earlier[-1].number + 1 if earlier else 0
    body = encode_rollups(deltas, Origin(sender, options.link, period.end - number, period.end - period.start))
    return Revision(source, period.end, number, inputs, places, body)


def _count_nodes(reading: Reading) -> Counter[Place]:
    """Return the nodes in each place, also if they report in different minutes or differ in added attributes."""
    contributors: defaultdict[tuple[Place, Key], set[int]] = defaultdict(set)
    for (place, key), nodes in reading.contributors.items():
        contributors[place, restrict(key, DEFAULT_ATTRIBUTES)] |= nodes
    counts = reading.nodes.copy()
    for (place, _), nodes in contributors.items():
        counts[place] = max(counts[place], len(nodes))
    return counts
