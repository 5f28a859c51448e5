"""The differences between two answers. A field that only the later one has is none."""

import json
import math
import re
from typing import NamedTuple

# They describe the work for a request, or when the data was stored.
_VOLATILE = {
    "elapsed_ms",
    "rows_read",
    "freshness",
    "rolled_up",
    "cursor",
    "stats",
    "tier",
    "tiers",
    "inspectedBytes",
    "inspectedSpans",
}
# The fields that identify an element of a list, so that one more element does not shift all others.
_IDENTIFIERS = (
    *("trace_id", "traceID", "client", "server", "connection", "service", "name", "operation", "kind", "type"),
    *("version", "key", "keys", "group", "metric", "stream", "statement", "pattern"),
)
MISSING = "(missing)"


class Difference(NamedTuple):
    path: str
    earlier: object
    later: object

    def __str__(self):
        return f"{self.path}\n    was {self.earlier!r:.300}\n    is  {self.later!r:.300}"


def read_json(text, sent_at):
    """Parse an answer without the times at which its data arrived. The id of a log record contains one too."""
    text = re.sub(r'"(\d{19})"', lambda time: '"later"' if int(time[1]) >= sent_at else time[0], text)
    return json.loads(re.sub(r'("id":"[0-9a-f]{16})[0-9a-f]{24}"', r'\1"', text))


def compare(earlier, later, path):
    """Yield the differences. An element of a list has its identifiers in the path, or else its position."""
    if isinstance(earlier, dict) and isinstance(later, dict):
        for key in (key for key in earlier if key not in _VOLATILE):
            yield from compare(earlier[key], later.get(key, MISSING), f"{path}.{key}")
    elif isinstance(earlier, list) and isinstance(later, list):
        yield from _compare_lists(earlier, later, path)
    elif not _are_equal(earlier, later):
        yield Difference(path, earlier, later)


def _compare_members(earlier, later, path):
    """Yield the differences between two sets of named things. Here an additional one is a difference."""
    for name in earlier | later:
        yield from compare(earlier.get(name, MISSING), later.get(name, MISSING), f"{path}[{name}]")


def _compare_lists(earlier, later, path):
    first = earlier[0] if earlier else next(iter(later), None)
    fields = [field for field in _IDENTIFIERS if field in first] if isinstance(first, dict) else []
    named = [{_identify(element, fields): element for element in elements} for elements in (earlier, later)]
    if fields and list(map(len, named)) == [len(earlier), len(later)]:
        yield from _compare_members(*named, path)
        orders = [[name for name in own if name in other] for own, other in (named, named[::-1])]
        if orders[0] != orders[1] and fields != ["metric"]:  # PromQL and LogQL define no order of series
            yield Difference(f"{path} (order)", *orders)
    elif len(earlier) == len(later):
        yield from _compare_members(dict(enumerate(earlier)), dict(enumerate(later)), path)
    else:
        yield Difference(path, earlier, later)


def _identify(element, fields):
    values = [element.get(field) for field in fields]
    return ",".join(value if isinstance(value, str) else json.dumps(value, sort_keys=True) for value in values)


def _are_equal(earlier, later):
    """Allow for the order in which floats were added. Prometheus and Loki write them as text."""
    if earlier == later:
        return True
    if not any(isinstance(value, float) or (isinstance(value, str) and "." in value) for value in (earlier, later)):
        return False
    try:
        return math.isclose(float(earlier), float(later), rel_tol=1e-9, abs_tol=1e-12)
    except (TypeError, ValueError):
        return False
