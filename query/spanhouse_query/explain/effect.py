"""The words for what clients notice: their requests fail, are rejected, or take longer."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from spanhouse_calls.groups import Integers
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import LatencyChange
from spanhouse_query.explain.finding import MIN_FACTOR, describe_change, format_share, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.statistics import MIN_Z, has_doubled, share_z


def describe_effect(forest: Forest, requests: Sequence[Integers], latency: LatencyChange) -> str:
    """Return a sentence without its full stop, or nothing if the requests are as before."""
    services = np.unique(forest.spans.service[requests[1]])
    subject = f"requests of {shown(forest.names[services[0]])}" if len(services) == 1 else "requests"
    is_slower = latency.after_ns >= MIN_FACTOR * latency.before_ns
    measure = "on average" if latency.percentile is None else f"at p{latency.percentile:g}"
    time = f"take {measure} {describe_change(latency.before_ns, latency.after_ns)}"
    for verb, flags in (("fail", forest.spans.error & ~forest.rejects), ("are rejected", forest.rejects)):
        if shares := _find_rise(forest, requests, flags):
            text = f"{format_share(shares[1])} of the {subject} {verb} instead of {format_share(shares[0])}"
            return f"{text}, and requests {time}" if is_slower else text
    return f"{subject[0].upper()}{subject[1:]} {time}" if is_slower else ""


def _find_rise(forest: Forest, requests: Sequence[Integers], flags: Flags) -> list[float]:
    """Return the shares of the requests with a flag in both ranges, if it has doubled."""
    baseline, window = requests
    shares = [float(np.average(flags[rows], weights=forest.spans.count[rows])) for rows in requests]
    z = share_z(flags[baseline].sum(), len(baseline), flags[window].sum(), len(window))
    return shares if z >= MIN_Z and has_doubled(*shares) else []
