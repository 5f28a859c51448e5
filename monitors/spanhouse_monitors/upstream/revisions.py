"""The difference between what a minute has and what was sent for it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.ledger import Revision
from spanhouse_monitors.upstream.options import UpstreamOptions
from spanhouse_monitors.upstream.places import merge_small_places
from spanhouse_monitors.upstream.rollups import Key, Origin, Rollups, build_key, decode_rollups, encode_rollups
from spanhouse_monitors.upstream.source import Reading


def revise(
    source: str, minute: int, reading: Reading, earlier: Sequence[Revision], sender: str, options: UpstreamOptions
) -> Revision:
    """Return the next revision of a minute. It is dated one millisecond before the previous one."""
    former = dict(earlier[-1].places if earlier else {})
    # An addition lacks the nodes that have made a region large enough.
    large = {place: options.min_nodes for place, group in former.items() if group.region and reading.is_addition}
    # A zone stays in the group in which it was first sent, even if late nodes make it large enough for its own.
    places = merge_small_places({**reading.nodes, **large}, options.min_nodes) | former
    totals: Rollups = defaultdict(Histogram)
    contributors: defaultdict[Key, set[int]] = defaultdict(set)
    for place, rollups in reading.histograms.items():
        for key, histogram in rollups.items():
            if key.metric in options.noise:  # from a downstream tier
                continue
            attributes = dict(key.attributes) | ({} if place is None else places[place].attributes())
            group = build_key(key.metric, key.unit, attributes, key.origin)
            totals[group].add(histogram)
            if place is not None and options.withholds:
                contributors[group] |= reading.contributors[place, key]
    for group, nodes in contributors.items():
        if len(nodes) < options.min_nodes:
            del totals[group]
    deltas: Mapping[Key, Histogram]
    if reading.is_addition:
        deltas, inputs = totals, earlier[-1].inputs + reading.inputs
    else:
        # The id in a request does not tell whether it is this store's own, because it changes with `members`.
        sent = decode_rollups((revision.body for revision in earlier), are_forwarded=any(key.origin for key in totals))
        # A correction would show the values of the few contributors that were late.
        final_keys = {key for key in sent if key.origin is None} if options.withholds else set()
        deltas = {key: delta for key in totals if key not in final_keys and (delta := totals[key].since(sent[key]))}
        inputs = reading.inputs
    number = earlier[-1].number + 1 if earlier else 0
    body = encode_rollups(deltas, Origin(sender, options.link, minute - number))
    return Revision(source, minute, number, inputs, places, body)
