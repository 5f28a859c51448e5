"""Runs the analyses that are due, stores their series, and returns their insights and progress."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from typing import ClassVar

import anyio
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.clock_steps import CLOCK_TOLERANCE_MS
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS

from spanhouse_alerting.analysis.base import DELAY, STEP, Analysis, Result, latest_step
from spanhouse_alerting.analysis.baseline import BaselineModel
from spanhouse_alerting.analysis.count import Count, CountTotals
from spanhouse_alerting.analysis.custom import installed_analyses
from spanhouse_alerting.analysis.insight import Finding, Insight
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState

_log = logging.getLogger(__name__)

# More at once would keep the queries of rules waiting. The others run in the next call.
_MAX_AT_ONCE = 4
_MAX_ERROR_LENGTH = 500


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress(Record):
    """When an analysis is due. digest: of its configuration. removed_at: since when it is no longer configured."""

    kind: ClassVar[str] = "analysis_progress"

    analysis: str
    digest: str
    next_at: int
    has_failed: bool = False
    removed_at: int | None = None

    @property
    def key(self) -> str:
        return self.analysis

    @property
    def expires_at(self) -> int | None:
        return self.removed_at


RECORD_TYPES: tuple[type[Record], ...] = (Insight, Progress, BaselineModel, CountTotals)


async def run_analyses(
    queries: TenantQueries,
    analyses: Sequence[Analysis],
    *,
    state: TenantState,
    now: int,
    catch_up: Callable[[], Awaitable[object]] | None = None,
    max_seconds: float = 60,
) -> list[Record]:
    """Run up to four analyses that are due, the most overdue first, and return the changed records.

    An analysis is due after each step, and at once if its configuration has changed. If it fails or takes longer than
    `max_seconds`, it gets an insight with the category `failure` until it succeeds.

    catch_up: waits until received data is stored. It is called only if something is due.
    """
    analyses = [*analyses, *installed_analyses()]
    due_times = {analysis.id: (_due_at(analysis, state, now), analysis) for analysis in analyses}
    due = sorted((pair for pair in due_times.values() if pair[0] <= now), key=lambda pair: pair[0])
    records: list[Record] = []
    for progress in state[Progress].values():
        if progress.analysis not in due_times and progress.removed_at is None:
            records += [replace(progress, removed_at=now), *_changed_insights(progress.analysis, [], state, now)]
    if due and catch_up:
        await catch_up()
    runs = [_run(analysis, queries, state, now, max_seconds) for _, analysis in due[:_MAX_AT_ONCE]]
    return records + [record for changes in await asyncio.gather(*runs) for record in changes]


def _due_at(analysis: Analysis, state: TenantState, now: int) -> int:
    progress = state[Progress].get(analysis.id)
    if progress is None or progress.removed_at is not None or progress.digest != analysis.digest:
        return 0
    longest_pause = MINUTE_MS if isinstance(analysis, Count) else STEP
    was_clock_ahead = progress.next_at > now + longest_pause + CLOCK_TOLERANCE_MS
    return 0 if was_clock_ahead else progress.next_at


async def _run(
    analysis: Analysis, queries: TenantQueries, state: TenantState, now: int, max_seconds: float
) -> list[Record]:
    has_failed = False
    try:
        with anyio.fail_after(max_seconds):
            result = await analysis.run(queries, state, now)
            if result.samples:
                await store_series(queries.store, queries.tenant, result.samples)
    except Exception as error:
        reason = str(error) or ("it took too long" if isinstance(error, TimeoutError) else type(error).__name__)
        summary = f"{analysis.id} failed: {reason[:_MAX_ERROR_LENGTH]}".encode(errors="replace").decode()
        if not (previous := state[Progress].get(analysis.id)) or not previous.has_failed:
            _log.warning("analysis %s (tenant %s); it is retried until it succeeds", summary, queries.tenant)
            _log.debug("failure of the analysis %s", analysis.id, exc_info=error)
        # A counter needs a sample each minute. Other analyses may be too expensive to repeat so soon.
        retry_at = now + MINUTE_MS if isinstance(analysis, Count) else None
        result = Result([Finding(type="analysis", category="failure", summary=summary)], next_at=retry_at)
        has_failed = True
    next_at = result.next_at or latest_step(now) + STEP + DELAY
    progress = Progress(analysis=analysis.id, digest=analysis.digest, next_at=next_at, has_failed=has_failed)
    return [progress, *result.records, *_changed_insights(analysis.id, result.findings, state, now)]


def _changed_insights(analysis: str, findings: Sequence[Finding], state: TenantState, now: int) -> list[Insight]:
    """Return the insights that are new, changed or ended. If only their numbers change, they are stored hourly."""
    previous = {key: one for key, one in state[Insight].items() if one.analysis == analysis and one.ended_at is None}
    current = {one.key: one for one in (Insight.from_finding(finding, analysis, now) for finding in findings)}
    changed = [replace(insight, ended_at=now) for key, insight in previous.items() if key not in current]
    for key, insight in current.items():
        old = previous.get(key)
        if old is None or (old.category, old.summary) != (insight.category, insight.summary) or old.at <= now - HOUR_MS:
            changed.append(insight)
    return changed
