"""The times of the harm of a tenant's incidents, which are measured beside the rules, after each full minute."""

import asyncio
import logging
from collections.abc import Callable, Sequence

from spanhouse_runtime.units import MINUTE_MS, SECOND_MS

from spanhouse_alerting.incidents.call_graph import harm_of
from spanhouse_alerting.incidents.case import Case, HarmTime, collect_cases
from spanhouse_alerting.incidents.examination import QUERY_SECONDS, limited_queries, pause_after
from spanhouse_alerting.incidents.harm_time import measure_harm
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.runtime import Runtime

logger = logging.getLogger(__name__)

_ARRIVAL_TIME = 10 * SECOND_MS


class HarmTimer:
    """Measures each incident from its first call graph until just after its recovery."""

    def __init__(self, runtime: Runtime, tenant: str, on_result: Callable[[], None]) -> None:
        self._runtime = runtime
        self._tenant = tenant
        self._on_result = on_result
        self._times: dict[str, HarmTime] = {}
        self._measured_until = self._cost = 0
        self.task: asyncio.Task[dict[str, HarmTime]] | None = None

    def take_times(self) -> dict[str, HarmTime]:
        """Return the last measurements, by the id of the incident."""
        if self.task and self.task.done():
            self._times, self.task = self.task.result(), None
        return self._times

    def start_due(self, state: TenantState, now: int) -> None:
        until = (now - _ARRIVAL_TIME) // MINUTE_MS * MINUTE_MS
        if self.task or abs(until - self._measured_until) <= pause_after(self._cost):
            return
        self._measured_until = until
        if cases := [case for case in collect_cases(state).values() if _needs_measuring(case, until)]:
            self.task = asyncio.create_task(self._measure(cases, until, now), name="time of harm")
            self.task.add_done_callback(lambda _: self._on_result())
        else:
            self._times = {}

    async def _measure(self, cases: Sequence[Case], until: int, now: int) -> dict[str, HarmTime]:
        runtime, times, self._cost = self._runtime, {}, 0
        for case in cases:
            await runtime.options.priority.give_way()
            start = runtime.options.monotonic()
            try:
                with limited_queries(runtime.queries(self._tenant), now, QUERY_SECONDS) as context:
                    if time := await measure_harm(context, case, until):
                        times[case.incident.id] = time
            except Exception as error:  # the alerts then give the times
                reason = str(error) or type(error).__name__
                logger.warning("cannot measure the harm in tenant %s: %s; trying again", self._tenant, reason)
            self._cost += round((runtime.options.monotonic() - start) * SECOND_MS)
        return times


def _needs_measuring(case: Case, until: int) -> bool:
    incident = case.incident
    is_recent = until <= (incident.recovered_at or until) + MINUTE_MS and incident.ended_at is None
    is_settled = incident.provisional_since is None and not incident.has_outlasted_origins
    return is_recent and is_settled and any(map(harm_of, case.alerts))
