"""What the affected requests have in common."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from spanhouse_query.traces.diff.requests import Request
from spanhouse_query.traces.statistics import MIN_Z, share_z

_MIN_SHARE_OF_AFFECTED = 0.9
_MAX_SHARE_OF_OTHERS = 0.1
_MAX_ATTRIBUTES = 2
# These describe the result, the connection or the process, and not what was requested.
_NO_REASON = re.compile(r"(^|\.)(error|exception|response|thread|process|otel|spanhouse)[._]|port$|status_code$")


def find_common_attributes(affected: Sequence[Request], requests: Sequence[Request]) -> dict[str, str]:
    """Return the values that nearly all affected requests have, and hardly any of the other requests."""
    others = set(requests).difference(affected)
    if len(affected) < 2 or not others:  # a single request differs from the others in each id
        return {}
    hits = Counter(pair for request in affected for pair in _list_attributes(request))
    candidates = {pair for pair, count in hits.items() if count >= _MIN_SHARE_OF_AFFECTED * len(affected)}
    misses = Counter(pair for request in others for pair in candidates.intersection(_list_attributes(request)))
    scores = {
        pair: share_z(misses[pair], len(others), hits[pair], len(affected))
        for pair in hits
        if pair in candidates and misses[pair] <= _MAX_SHARE_OF_OTHERS * len(others) and not _NO_REASON.search(pair[0])
    }
    significant = [pair for pair in sorted(scores, key=lambda pair: -scores[pair]) if scores[pair] >= MIN_Z]
    return dict(significant[:_MAX_ATTRIBUTES])


def _list_attributes(request: Request) -> Iterator[tuple[str, str]]:
    yield from request.attributes.items()
    yield from request.resource.items()
