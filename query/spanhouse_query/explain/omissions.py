"""The steps of an explanation that can be late, and the sentence that names those that were left out."""

from collections.abc import Collection
from typing import Literal

from spanhouse_query.explain.answer import Omission

type Step = Literal[
    "comparison",
    "onset",
    "traces",
    "totals",
    "steps",
    "senders",
    "other_clients",
    "usage",
    "logs",
    "queues",
    "details",
    "circumstances",
    "triggers",
    "attributes",
]

# The class of each step in the API, and what the answer lacks without it.
_STEPS: dict[Step, tuple[Omission, str]] = {
    "comparison": ("comparison", "the comparison of traces"),
    "onset": ("onset", "the search for the start of the change"),
    "traces": ("traces", "most traces of the sample"),
    "totals": ("evidence", "the totals of all requests"),
    "steps": ("evidence", "the comparison of statements"),
    "senders": ("evidence", "versions and instances"),
    "other_clients": ("evidence", "other clients of slow peers"),
    "usage": ("evidence", "the use of resources"),
    "logs": ("evidence", "logs"),
    "queues": ("evidence", "queues"),
    "details": ("details", "statements and error messages"),
    "circumstances": ("details", "other changes at the cause"),
    "triggers": ("details", "possible triggers"),
    "attributes": ("details", "the attributes of the affected spans"),
}


def classify_omissions(steps: Collection[Step]) -> list[Omission]:
    return sorted({_STEPS[step][0] for step in steps})


def describe_omissions(steps: Collection[Step]) -> str:
    """Return a sentence about the late steps, or nothing if there are none."""
    if not steps:
        return ""
    *first, last = (text for step, (_, text) in _STEPS.items() if step in steps)
    missing = f"{', '.join(first)}, and {last}" if first else last
    advice = " Try again later, or raise query_timeout." if "comparison" in steps else ""
    return f"To answer in time, the analysis left out {missing}.{advice}"
