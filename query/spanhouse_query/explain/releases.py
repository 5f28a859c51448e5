"""The search for services that run another version in the window than in the baseline."""

from collections import defaultdict

import numpy as np
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.explain.answer import Trigger
from spanhouse_query.explain.finding import format_clock, is_among, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.senders import Senders
from spanhouse_query.store_access.ownership import find_environment

_MIN_SPANS = 5
# The baseline may end after the first instances were replaced.
_MAX_SHARE_OF_BASELINE = 0.25
_MIN_FACTOR = 3
_MAX_PAUSE = 30 * SECOND_NS


def find_releases(forest: Forest, senders: Senders) -> list[Trigger]:
    """Return a release for each service and environment with a version that was missing or rare in the baseline."""
    spans, resource = forest.spans, senders.of_span
    by_version: defaultdict[tuple[str, str], defaultdict[str, list[int]]] = defaultdict(lambda: defaultdict(list))
    for index, (service, attributes) in enumerate(senders.all):
        if version := attributes.get("service.version"):
            by_version[service, find_environment(attributes)][version].append(index)
    totals = np.bincount(2 * resource + forest.in_window, minlength=2 * len(senders.all)).reshape(-1, 2)
    releases = []
    for (service, environment), versions in sorted(by_version.items()):
        stored_spans = np.array([totals[indexes].sum(axis=0) for indexes in versions.values()])
        before, after = (stored_spans / np.maximum(stored_spans.sum(axis=0), 1)).T
        new = int(np.argmax(after - before))
        is_new = before[new] <= _MAX_SHARE_OF_BASELINE and after[new] >= _MIN_FACTOR * before[new]
        if is_new and stored_spans[new, 1] >= _MIN_SPANS and stored_spans[:, 0].sum() >= _MIN_SPANS:
            version = list(versions)[new]
            first = int(spans.start[np.isin(resource, versions[version])].min())
            # The start is only known if spans of the time before it were read.
            is_known = ((first - _MAX_PAUSE <= spans.start) & (spans.start < first - _MAX_PAUSE / 2)).any()
            since = f" since {format_clock(first)}" if is_known else ""
            place = f" in {shown(environment)}" if environment else ""
            text = f"{shown(service)} runs the new version {shown(version)}{place}{since}."
            q = f"{is_among('service', [service])} and {is_among('service.version', [version])}"
            releases.append(Trigger(type="release", text=text, service=service, q=q))
    return releases
