"""The times before which each kind of data may be deleted, and the words that tell users about it."""

from typing import Literal

from spanhouse_storage import Retention

from spanhouse_query.store_access.time_range import format_instant

type DataKind = Literal[
    "spans", "logs", "points", "summaries", "log counts", "important", "hours", "days", "alerts", "audit"
]

# How a message calls each kind, and its period in `Retention`, which is also the end of the name of its option.
_KINDS: dict[DataKind, tuple[str, str]] = {
    "spans": ("Spans", "spans"),
    "logs": ("Log records", "logs"),
    "points": ("Metric points", "points"),
    "summaries": ("Summary metrics", "minutes"),
    "log counts": ("Counts of log records", "minutes"),
    "important": ("Kept traces", "important"),
    "hours": ("Rollups by hour", "hours"),
    "days": ("Rollups by day", "days"),
    "alerts": ("Past alerts and incidents", "alerts"),
    "audit": ("Entries of the audit log", "audit"),
}


def expiry_by_age(kind: DataKind, retention: Retention, now: int) -> int:
    """Return the time before which some data may be deleted by its age, in nanoseconds since 1970, or 0."""
    _, period = _KINDS[kind]
    return retention.kept_from(period, now)


def describe_expiry(kind: DataKind, kept_from: int, *, is_by_size: bool) -> str:
    subject, period = _KINDS[kind]
    option = "max_data_size" if is_by_size else f"retention_{period}"
    return f"{subject} before {format_instant(kept_from)} have expired ({option})."


def describe_imports(kind: DataKind, cutoff: int) -> str:
    subject, period = _KINDS[kind]
    return f"{subject} before {format_instant(cutoff)} may be incomplete, because retention_{period} was shorter."
