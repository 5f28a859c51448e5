"""The current records of a tenant, in memory."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol, cast

from spanhouse_alerting.records.record import Record


class Index(Protocol):
    """A structure that follows the changes of one kind of records."""

    def update(self, previous: Any, record: Any, /) -> None:
        """Replace a version. `previous` is None for a new record, and `record` for one that has expired."""


@dataclass(slots=True)
class _Table:
    records: dict[str, Any] = field(default_factory=dict)
    indexes: dict[type[Index], Index] = field(default_factory=dict)


class TenantState:
    """The latest version of each record that has not expired. `state[Alert]` has the alerts by key.

    revision: how often records were applied, so that an index of them can tell whether it is current.
    """

    def __init__(self) -> None:
        self._tables: defaultdict[str, _Table] = defaultdict(_Table)
        self.revision = 0

    def __getitem__[R: Record](self, record_type: type[R]) -> Mapping[str, R]:
        return self._tables[record_type.kind].records

    def index[IndexT: Index](self, record_type: type[Record], index_type: type[IndexT]) -> IndexT:
        """Return an index, which is built at the first call and then kept current."""
        table = self._tables[record_type.kind]
        if index_type not in table.indexes:
            table.indexes[index_type] = index = index_type()
            for record in table.records.values():
                index.update(None, record)
        return cast(IndexT, table.indexes[index_type])

    def apply(self, records: Iterable[Record]) -> None:
        for record in records:
            self.put(record.key, record)

    def put(self, key: str, record: Record) -> None:
        """Apply a record whose key is known. The key of an alert is a hash, which takes most of the time."""
        table = self._tables[record.kind]
        for index in table.indexes.values():
            index.update(table.records.get(key), record)
        table.records[key] = record
        self.revision += 1

    def copy(self) -> TenantState:
        """Return the same records without indexes, for another thread."""
        copy = TenantState()
        copy._tables.update({kind: _Table(dict(table.records)) for kind, table in list(self._tables.items())})
        return copy

    def take_indexes(self, other: TenantState) -> None:
        """Move the indexes of another copy here, and update them with the records that differ."""
        for kind, source in list(other._tables.items()):
            if source.indexes:
                table = self._tables[kind]
                table.indexes, source.indexes = source.indexes, {}
                for key in source.records | table.records:
                    if (previous := source.records.get(key)) is not (record := table.records.get(key)):
                        for index in table.indexes.values():
                            index.update(previous, record)

    def updated(self, records: Collection[Record]) -> TenantState:
        """Return a view, only for reading, with changes that are not committed yet. It shares all other kinds."""
        view = TenantState()
        view._tables.update(self._tables)
        for kind in {record.kind for record in records}:
            view._tables[kind] = _Table(dict(self._tables[kind].records))
        view.apply(records)
        return view

    def remove_expired(self, now: int) -> None:
        for table in self._tables.values():
            for key, record in list(table.records.items()):
                if record.expires_at is not None and record.expires_at <= now:
                    del table.records[key]
                    for index in table.indexes.values():
                        index.update(record, None)
