"""The periods of retention for options that are not set. A forgotten option must not delete data.

A store has `retention_spans` of 30 days, and a start does not set that option. The store then keeps its 30 days instead
of the default of 7. If the start sets `retention_minutes` to 14 days, these stay for 30 too, because no span may
outlive them.
"""

import logging
from dataclasses import replace
from typing import Any

from spanhouse_runtime.units import format_duration_s
from spanhouse_storage import Store
from spanhouse_storage.retention import has_points_without_rollup, read_periods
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
