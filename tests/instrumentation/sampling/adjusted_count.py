"""Compute how many spans a sampled one represents."""

import re

_THRESHOLD = re.compile(r"(?:^|,)[ \t]*ot=(?:[^,]*;)?th:([0-9a-f]{1,14})(?:;|[ \t]*(?:,|$))")


def adjusted_count(trace_state):
    """Return the number of spans for this tracestate; see docs/adr/0009."""
    match = _THRESHOLD.search(trace_state)
    return 2**56 / (2**56 - int(match[1].ljust(14, "0"), 16)) if match else 1.0


# Its multiples are evenly distributed, so that tests do not depend on chance.
GOLDEN = 0x9E3779B97F4A7C15F39CC0605CEDC835
