from __future__ import annotations

from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.store_access.tiers import (
    DAY_TIER,
    HOUR_TIER,
    MINUTE_TIER,
    TIERS,
    align_to_tiers,
    finest_tier,
    retention_start,
    split_by_tier,
    tier_names,
)
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS
from spanhouse_storage import Retention

NOW = 20_000 * DAY_NS + 13 * HOUR_NS + 7 * MINUTE_NS + 5 * SECOND_NS
KEEP = Retention(
    spans=DAY_NS // SECOND_NS,
    minutes=3 * DAY_NS // SECOND_NS,
    hours=10 * DAY_NS // SECOND_NS,
    days=20 * DAY_NS // SECOND_NS,
)


@pytest.mark.slow
@given(
    st.integers(NOW - 30 * DAY_NS, NOW),
    st.integers(MINUTE_NS, 31 * DAY_NS),
    st.sampled_from([None, MINUTE_NS, 7 * MINUTE_NS, HOUR_NS, 3 * HOUR_NS, DAY_NS]),
    st.sets(st.integers(0, 31 * 24)),
)
def test_parts_are_consecutive_whole_units_of_retained_tiers(start, length, step, outdated):
    def usable(tier, at):
        hours = range((NOW - at) // HOUR_NS - tier.unit // HOUR_NS, (NOW - at) // HOUR_NS + 1)
        return not any(hour in outdated for hour in hours)

    aligned = align_to_tiers(TimeRange(start, min(start + length, NOW)), KEEP, NOW)

    parts = split_by_tier(aligned, KEEP, NOW, step=step, usable=usable)

    assert [part.range.start for part in parts] == [aligned.start, *(part.range.end for part in parts[:-1])]
    assert parts[-1].range.end == aligned.end
    assert all(first.tier is not second.tier for first, second in pairwise(parts))
    for part in parts:
        assert part.range.start % part.tier.unit == part.range.end % part.tier.unit == 0
        assert step is None or part.tier is MINUTE_TIER or step % part.tier.unit == 0
        for at in range(part.range.start, part.range.end, part.tier.unit):
            finer_is_deleted = part.tier is not MINUTE_TIER and at < retention_start(
                TIERS[TIERS.index(part.tier) - 1], KEEP, NOW
            )
            assert part.tier is MINUTE_TIER or usable(part.tier, at) or finer_is_deleted


def test_coarsest_tier_that_fits_is_read():
    parts = split_by_tier(TimeRange(2 * DAY_NS - 90 * MINUTE_NS, 4 * DAY_NS + HOUR_NS + MINUTE_NS), KEEP, 5 * DAY_NS)

    assert [(part.tier.name, part.range.seconds // 60) for part in parts] == [
        ("minute", 30),
        ("hour", 60),
        ("day", 2 * 1440),
        ("hour", 60),
        ("minute", 1),
    ]
    assert tier_names(parts) == ["minute", "hour", "day"]


def test_finest_tier_still_has_data():
    today = NOW // DAY_NS * DAY_NS

    assert finest_tier(NOW, KEEP, NOW) is MINUTE_TIER
    assert finest_tier(today - 2 * DAY_NS, KEEP, NOW) is MINUTE_TIER
    assert finest_tier(today - 2 * DAY_NS - MINUTE_NS, KEEP, NOW) is HOUR_TIER
    assert finest_tier(today - 9 * DAY_NS - HOUR_NS, KEEP, NOW) is DAY_TIER
    assert finest_tier(0, KEEP, NOW) is DAY_TIER
    assert retention_start(DAY_TIER, Retention(), NOW) == 0
