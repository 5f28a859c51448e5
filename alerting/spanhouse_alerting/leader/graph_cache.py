"""The call graph of a tenant, which is read beside the rules, so that the grouping of alerts waits for no query.

Lists may omit a new incident until the graph has been read for it, but for at most 30 s. If the graph is overdue, new
alerts join along any known calls, and unknown services by name.
"""

import asyncio
import logging
from collections.abc import Callable, Sequence

from spanhouse_runtime.units import MINUTE_MS, SECOND_MS
from spanhouse_storage.table_watch import TableWatch

from spanhouse_alerting.incidents.call_graph import CallGraph
from spanhouse_alerting.incidents.correlation import GraphUpdate
from spanhouse_alerting.incidents.examination import limited_queries, pause_after
from spanhouse_alerting.incidents.graph_reading import GraphReader, Period, read_plain_graph
from spanhouse_alerting.incidents.grouping import environments_of, has_calls
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.runtime import Runtime

logger = logging.getLogger(__name__)

QUERY_SECONDS = 60.0
_INTERVAL = MINUTE_MS
_IDLE_INTERVAL = 15 * MINUTE_MS
_FIRST_IDLE_DELAY = MINUTE_MS
_MAX_SYMPTOM_AGE = 5 * MINUTE_MS


class GraphCache:
    """Reads the graph for each new incident, and each minute while one of its nodes has an alert.

    At other times, it only reads who calls whom, and rarely. That connects the first alerts of an outage.
    """

    def __init__(self, runtime: Runtime, tenant: str, on_result: Callable[[], None]) -> None:
        self._runtime = runtime
        self._tenant = tenant
        self._on_result = on_result
        self._reader = GraphReader()
        self._watch = TableWatch(runtime.store, "red_1m")
        self._graph = CallGraph()
        self._attempted_at = runtime.options.clock() + _FIRST_IDLE_DELAY - _IDLE_INTERVAL
        self._cost = 0
        self.task: asyncio.Task[GraphUpdate] | None = None

    def graph(self, now: int) -> CallGraph:
        if self._graph.harm and not 0 <= now - self._graph.read_at <= _MAX_SYMPTOM_AGE:
            self._graph = self._graph.without_symptoms()
        return self._graph

    def take_update(self) -> GraphUpdate | None:
        """Return the result of a finished reading, once."""
        if self.task is None or not self.task.done():
            return None
        update, self.task = self.task.result(), None
        self._graph = update.graph or self._graph
        return update

    def start_due(self, state: TenantState, now: int) -> None:
        if self.task is not None:
            return
        is_urgent = any(map(self._is_needed_by, state[Incident].values()))
        pause = pause_after(self._cost)
        # Only the graph keeps a large outage in one incident, so a new incident waits much less than other work.
        pause = min(pause, 2 * self._cost) if is_urgent else max(pause, _INTERVAL)
        age = abs(now - self._attempted_at)  # the clock may have been set back
        if age < pause:
            return
        active = (alert for alert in state[Alert].values() if alert.state != "resolved")
        alerts = [alert for alert in active if has_calls(alert, self._graph)]
        if is_urgent or alerts or (age >= _IDLE_INTERVAL and self._watch.has_changed()):
            self._attempted_at = now
            self.task = asyncio.create_task(
                self._attempt(alerts, now, is_idle=not (is_urgent or alerts)), name="call graph"
            )
            self.task.add_done_callback(lambda _: self._on_result())

    def _is_needed_by(self, incident: Incident) -> bool:
        # An alert that the cause does not explain may have another origin.
        is_revised = incident.cause and incident.cause.has_evidence and incident.revised_at > self._attempted_at
        return incident.ended_at is None and bool(is_revised or incident.provisional_since is not None)

    async def _attempt(self, alerts: Sequence[Alert], now: int, *, is_idle: bool) -> GraphUpdate:
        runtime = self._runtime
        async with runtime.graph_slots.take(self._tenant):
            start, graph = runtime.options.monotonic(), None
            self._watch.begin()
            try:
                with limited_queries(runtime.queries(self._tenant), now, QUERY_SECONDS) as context:
                    if is_idle:
                        self._reader = GraphReader()  # frees the memory of the past ranges
                        graph = await read_plain_graph(context)
                    else:
                        graph = await self._reader.read(context, Period.of_alerts(alerts, now), environments_of(alerts))
                self._watch.confirm()
            except Exception as error:  # an alert matters more than its explanation
                reason = str(error) or type(error).__name__
                logger.warning("cannot read the call graph of tenant %s: %s; trying again", self._tenant, reason)
            self._cost = round((runtime.options.monotonic() - start) * SECOND_MS)
            return GraphUpdate(now, graph)
