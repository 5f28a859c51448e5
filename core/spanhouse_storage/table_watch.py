"""Detection of writes to tables, so that a periodic job can skip a step that has no work."""

from spanhouse_storage.store import Store


class TableWatch:
    """Tells a job whether some tables may have changed since the beginning of its last complete step.

    A step calls `begin` before its first read, and `confirm` if it leaves no work. Steps must not overlap.
    """

    def __init__(self, store: Store, *tables: str) -> None:
        self._store = store
        self._tables = tables
        self._count: int | None = None
        self._is_confirmed = False

    def has_changed(self) -> bool:
        """Return whether the job may have work. That is always so on a server, to which other processes write too."""
        return not self._is_confirmed or self._count is None or self._count != self._store.write_count(*self._tables)

    def begin(self) -> None:
        self._count, self._is_confirmed = self._store.write_count(*self._tables), False

    def confirm(self) -> None:
        self._is_confirmed = True
