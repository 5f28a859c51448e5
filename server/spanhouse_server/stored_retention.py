"""The periods of retention for options that are not set. A forgotten option must not delete data.

A store has `retention_spans` of 30 days, and a start does not set that option. The store then keeps its 30 days instead
of the default of 7. If the start sets `retention_minutes` to 14 days, these stay for 30 too, because no span may
outlive them.
"""

import logging
import math
import time
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from spanhouse_runtime.units import DAY_S, format_duration_s
from spanhouse_storage import Store
from spanhouse_storage.backup.restoration import find_oldest_rows
from spanhouse_storage.retention.periods import RESTORED_DATA_STAYS, has_points_without_rollup, read_periods, read_ttls
from spanhouse_storage.retention_cutoffs import find_new_cutoffs, read_cutoffs
from spanhouse_storage.tables import Period

from spanhouse_server.component_config import retention
from spanhouse_server.configuration.loading import RETENTION_ORDER
from spanhouse_server.configuration.settings import Settings

logger = logging.getLogger("spanhouse")

# The defaults of `points` and `days` are the longest possible.
_PERIODS: tuple[Period, ...] = ("spans", "minutes", "hours", "important", "logs", "alerts", "audit")


def keep_longer_periods(store: Store, settings: Settings) -> Settings:
    """Return the settings with the store's longer periods in place of defaults. Blocks, and raises StoreError."""
    stored = read_periods(store)
    longer_periods: dict[str, Any] = {}
    for period in _PERIODS:
        option = f"retention_{period}"
        if option not in settings.chosen_options and stored.get(period, 0) > getattr(settings, option):
            longer_periods[option] = stored[period]
    return _with_ordered_periods(replace(settings, **longer_periods))


def keep_points_without_rollup(store: Store, settings: Settings) -> Settings:
    """Return the settings with the store's period of points, if a shorter one would delete some before their rollup."""
    stored, requested = read_periods(store).get("points", 0), retention(settings).points
    if stored <= requested or not has_points_without_rollup(store, requested):
        return settings
    logger.warning(
        "old metric points have arrived that are not rolled up yet, so points stay for %s instead of %s; restart "
        "Spanhouse in some minutes to shorten their period",
        format_duration_s(stored),
        format_duration_s(requested),
    )
    return _with_ordered_periods(replace(settings, retention_points=stored))


def _with_ordered_periods(settings: Settings) -> Settings:
    """Raise each period that is shorter than one that it must cover."""
    for finer, coarser in RETENTION_ORDER:
        seconds, limit = getattr(settings, finer), getattr(settings, coarser)
        if seconds and limit and limit < seconds:
            settings = replace(settings, **{coarser: seconds})
    return settings


def describe_overdue_data(settings: Settings, oldest_rows: Mapping[Period, int]) -> list[str]:
    """Return a text for each period whose oldest row, given in unix seconds, is past its retention."""
    texts = []
    for period, oldest in sorted(oldest_rows.items()):
        limit, age = getattr(settings, f"retention_{period}", None), time.time() - oldest
        if limit and age > limit:
            days = math.ceil(age / DAY_S)
            texts.append(f"retention_{period} is {format_duration_s(limit)}, but this data is up to {days}d old")
    return texts


def keep_restored_data(store: Store, settings: Settings) -> Settings:
    """Return settings with which nothing expires, if restored data would. Blocks, and raises StoreError."""
    if settings.expire_restored or not any(rules.is_postponed for rules in read_ttls(store).values()):
        return settings
    oldest_rows = find_oldest_rows(store)
    if not (overdue := describe_overdue_data(settings, oldest_rows)):
        return settings
    logger.warning("%s (%s)", RESTORED_DATA_STAYS, "; ".join(overdue))
    return replace(settings, restored_rows=dict[str, int](oldest_rows.items()))


def with_cutoffs(store: Store, settings: Settings) -> Settings:
    """Return the settings with what shorter periods have deleted. Blocks, and raises StoreError."""
    stored, new = read_cutoffs(store), find_new_cutoffs(store, retention(settings))
    cutoffs = {period: max(stored.get(period, 0), new.get(period, 0)) for period in stored | new}
    return replace(settings, retention_cutoffs=cutoffs)


def report_kept_periods(configured: Settings, effective: Settings) -> None:
    for option in (f"retention_{period}" for period in (*_PERIODS, "days")):
        if getattr(configured, option) == getattr(effective, option):
            continue
        requested, kept = (format_duration_s(getattr(settings, option)) for settings in (configured, effective))
        if option in configured.chosen_options:
            *_, finer = (finer for finer, coarser in RETENTION_ORDER if coarser == option)
            message = "%s is %s instead of %s, because it must be at least %s; set that option too"
            logger.warning(message, option, kept, requested, finer)
        else:
            logger.warning(
                "%s is not set, so the store keeps its period of %s instead of the default of %s; set the option to "
                "change it",
                option,
                kept,
                requested,
            )
