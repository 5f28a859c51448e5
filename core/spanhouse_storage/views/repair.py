"""Repair of a database whose materialized views are or were disconnected.

Some statements disconnect a view on ClickHouse 26.1 and 26.3, until the next restart of the server. The rollups by hour
and day are then completed from the finer ones. The comment of the table `schema_migrations` records whether this
remains to be done, also after an interruption.
"""

import logging
from collections.abc import Callable

from spanhouse_storage.errors import StoreError, StoreUnavailable
from spanhouse_storage.leases.keepers import BlockingLeaseKeeper
from spanhouse_storage.schema.definitions import materialized_views
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store
from spanhouse_storage.views.connections import connect, find_disconnected
from spanhouse_storage.views.missing_rows import RED_TIERS, MissingRows

logger = logging.getLogger(__name__)

_REBUILT_VIEWS = {f"{table}_mv" for table in RED_TIERS}
_COMPLETE, _INCOMPLETE = "rollups are complete", "rollups may have gaps"
_STATE = """
SELECT comment, toUnixTimestamp(metadata_modification_time) AS since FROM system.tables
WHERE database = currentDatabase() AND name = 'schema_migrations'
"""


def connect_views(store: Store, *, must_exist: bool = True) -> None:
    """Connect the views that are disconnected. Raises SchemaError if that is not possible."""
    if not (disconnected := find_disconnected(store, materialized_views(), must_exist=must_exist)):
        return
    logger.warning("the materialized views %s receive no inserts; connecting them again", ", ".join(disconnected))
    if _can_rebuild(store):
        _set_state(store, _INCOMPLETE)
    connect(store, disconnected)
    if lost := [view for view in disconnected if view not in _REBUILT_VIEWS or not _can_rebuild(store)]:
        logger.warning("the rows that the views %s have missed cannot be rebuilt", ", ".join(lost))


def repair_views(store: Store) -> None:
    """Connect views, and add the rows that they have missed. Usually this takes two queries of `system.tables`."""
    if not _can_rebuild(store):
        return connect_views(store)
    if _read_state(store) == _COMPLETE and not find_disconnected(store, materialized_views()):
        return None
    with BlockingLeaseKeeper(store, "views") as keeper:
        keeper.hold()
        connect_views(store)
        try:
            _rebuild(store, keeper.hold)
        except StoreUnavailable:
            raise
        except StoreError as error:
            logger.error("cannot check and complete the rollups, which the next start tries again: %s", error)
    return None


def skip_comparison(store: Store) -> None:
    """Record that the rollups of a new database have no gaps."""
    if _can_rebuild(store):
        _set_state(store, _COMPLETE)


def _rebuild(store: Store, hold: Callable[[], None]) -> None:
    if _read_state(store) == _COMPLETE:  # by another process
        return
    rows = MissingRows(store, hold, repair_id=str(store.rows(_STATE)[0]["since"]))
    if count := sum(rows.fill_red(table, rows.find_red_gaps(table)) for table in RED_TIERS):
        logger.warning(
            "rebuilt rollups that disconnected views had missed: %d rows of requests by hour and day; requests older "
            "than retention_minutes cannot be rebuilt",
            count,
        )
    _set_state(store, _COMPLETE)


def _can_rebuild(store: Store) -> bool:
    """Return whether the store is a single server. The embedded engine connects all views when it starts."""
    return not (store.is_embedded or store.layout.is_cluster)


def _read_state(store: Store) -> str:
    return str(store.rows(_STATE)[0]["comment"])


def _set_state(store: Store, state: str) -> None:
    store.command(f"ALTER TABLE schema_migrations MODIFY COMMENT {literal(state)}")
