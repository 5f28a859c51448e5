"""The current records of a tenant, in memory."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, TypeVar

from spanhouse_alerting.record import Record

R = TypeVar("R", bound=Record)


class TenantState:
    """The latest version of each record that has not expired. `state[Alert]` has the alerts by key.

    revision: how often records were applied, so that an index of them can tell whether it is current.
    """

    def __init__(self) -> None:
        self._records: defaultdict[str, dict[str, Any]] = defaultdict(dict)
        self.revision = 0

    def __getitem__(self, record_type: type[R]) -> Mapping[str, R]:
        return self._records[record_type.kind]

    def apply(self, records: Iterable[Record]) -> None:
        for record in records:
            self._records[record.kind][record.key] = record
            self.revision += 1

    def updated(self, records: Iterable[Record]) -> TenantState:
        """Return a copy with some changes that are not committed yet."""
        copy = TenantState()
        copy._records.update({kind: dict(by_key) for kind, by_key in self._records.items()})
        copy.apply(records)
        return copy

    def remove_expired(self, now: int) -> None:
        for records in self._records.values():
            for key, record in list(records.items()):
                if record.expires_at is not None and record.expires_at <= now:
                    del records[key]
