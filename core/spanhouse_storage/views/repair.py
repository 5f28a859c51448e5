"""Repair of a database whose materialized views are or were disconnected.

On ClickHouse 26.1 and 26.3, the version of Spanhouse with schema 18 disconnected six views of a new database on a
single server, until the next restart of ClickHouse. So each such database is compared with its rollups once. The
comment of the table `schema_migrations` records what remains to be done, also after an interruption.
"""

import logging
from collections.abc import Callable, Collection

from spanhouse_storage.errors import StoreError, StoreUnavailable
from spanhouse_storage.lease_keepers import BlockingLeaseKeeper
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store
from spanhouse_storage.views.connections import connect, find_disconnected
from spanhouse_storage.views.metric_series import repair_series
from spanhouse_storage.views.missing_rows import CALL_VIEWS, RED_TIERS, MissingRows

logger = logging.getLogger(__name__)

_SERIES_VIEW = "metric_series_mv"
_REBUILT_VIEWS = {*CALL_VIEWS, *(f"{table}_mv" for table in RED_TIERS), _SERIES_VIEW}
# A comment without these values means that the database was never compared.
_COMPLETE, _UNKNOWN_SERIES, _DISCONNECTED = "rollups are complete", "waiting for series", "rebuild after:"
_STATE = """
SELECT comment, toUnixTimestamp(metadata_modification_time) AS since FROM system.tables
WHERE database = currentDatabase() AND name = 'schema_migrations'
"""


def connect_views(store: Store, views: Collection[str]) -> None:
    """Connect those of some views that are disconnected. Raises SchemaError if that is not possible."""
    if not (disconnected := find_disconnected(store, views)):
        return
    logger.warning("the materialized views %s receive no inserts; connecting them again", ", ".join(disconnected))
    if _can_rebuild(store):
        _set_state(store, " ".join([_DISCONNECTED, *sorted({*disconnected, *_listed_views(_read_state(store))})]))
    connect(store, disconnected)
    if lost := [view for view in disconnected if view not in _REBUILT_VIEWS or not _can_rebuild(store)]:
        logger.warning("the rows that the views %s have missed cannot be rebuilt", ", ".join(lost))


def repair_views(store: Store, views: Collection[str], *, checks_series: bool = True) -> None:
    """Connect views, and add the rows that they have missed. Usually this takes two queries of `system.tables`.

    checks_series: whether to look again for the series of metrics that the last repair did not find.
    """
    if not _can_rebuild(store):
        return connect_views(store, views)
    final_states = {_COMPLETE} if checks_series else {_COMPLETE, _UNKNOWN_SERIES}
    if _read_state(store) in final_states and not find_disconnected(store, views):
        return None
    with BlockingLeaseKeeper(store, "views") as keeper:
        keeper.hold()
        connect_views(store, {*views, *_listed_views(_read_state(store))})  # an interruption may leave one detached
        try:
            _rebuild(store, keeper.hold)
        except StoreUnavailable:
            raise
        except StoreError as error:
            logger.error("cannot check and complete the rollups, which the next start tries again: %s", error)
    return None


def skip_comparison(store: Store) -> None:
    """Record that the database was not created in a way that disconnects views."""
    if _can_rebuild(store) and not _listed_views(_read_state(store)):
        _set_state(store, _COMPLETE)


def _rebuild(store: Store, hold: Callable[[], None]) -> None:
    if (state := _read_state(store)) == _COMPLETE:  # by another process
        return
    views = _listed_views(state)
    if state != _UNKNOWN_SERIES:
        rows = MissingRows(store, hold, repair_id=str(store.rows(_STATE)[0]["since"]))
        _rebuild_traces(rows, has_missed_calls=not views.isdisjoint(CALL_VIEWS))
    series = repair_series(store, hold, all_days=_SERIES_VIEW in views)
    if series.known:
        logger.warning("found earlier points of %d series of metrics; their rollups are computed again", series.known)
    if series.unknown:
        logger.warning(
            "the labels of at least %d series of metrics were not stored, and cannot be rebuilt; the points of such a "
            "series are found once it is sent again",
            series.unknown,
        )
    _set_state(store, _UNKNOWN_SERIES if series.unknown and state != _UNKNOWN_SERIES else _COMPLETE)


def _rebuild_traces(rows: MissingRows, *, has_missed_calls: bool) -> None:
    hours = rows.find_red_gaps("red_1h")
    if hours:
        logger.info("comparing the rollups of %d hours with their sources", len(hours))
    # Calls come first, because the gaps in `red_1h` show where they are missing.
    calls = rows.fill_call_halves(None if has_missed_calls else hours)
    red = rows.fill_red("red_1h", hours)
    red += rows.fill_red("red_1d", rows.find_red_gaps("red_1d"))
    if calls or red:
        logger.warning(
            "rebuilt rollups that disconnected views had missed: %d rows of requests by hour and day%s; requests "
            "older than retention_minutes and calls older than retention_spans cannot be rebuilt",
            red,
            ", and calls for the service map" if calls else "",
        )


def _can_rebuild(store: Store) -> bool:
    """Return whether the store is a single server. The embedded engine connects all views when it starts."""
    return not (store.is_embedded or store.layout.is_cluster)


def _listed_views(state: str) -> set[str]:
    return set(state.removeprefix(_DISCONNECTED).split()) if state.startswith(_DISCONNECTED) else set()


def _read_state(store: Store) -> str:
    return str(store.rows(_STATE)[0]["comment"])


def _set_state(store: Store, state: str) -> None:
    store.command(f"ALTER TABLE schema_migrations MODIFY COMMENT {literal(state)}")
