"""Compute how many spans a sampled one represents, with the pattern of the backend's schema."""

import re
from pathlib import Path

_SCHEMA = Path(__file__).parents[3] / "core/spanhouse_storage/schema/0001_traces.sql"
(_PATTERN,) = re.findall(r"extract\(trace_state, '(.*?)'\)", _SCHEMA.read_text("utf-8"))
_THRESHOLD = re.compile(_PATTERN.replace("\\\\", "\\"))


def adjusted_count(trace_state):
    """Return the number of spans for this tracestate; see docs/adr/0009."""
    match = _THRESHOLD.search(trace_state)
    return 2**56 / (2**56 - int(match[1].ljust(14, "0"), 16)) if match else 1.0


# Its multiples are evenly distributed, so that tests do not depend on chance.
GOLDEN = 0x9E3779B97F4A7C15F39CC0605CEDC835
