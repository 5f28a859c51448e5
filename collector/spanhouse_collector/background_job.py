"""Base classes for work on the database that the collector does in the background, such as rollups."""

import time
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, ClassVar, Protocol

import anyio
from prometheus_client import Counter, Gauge
from spanhouse_runtime.periodic import Job
from spanhouse_storage import QueryLimits, QueryTooLarge, Store

_MAX_SLICES = 1024
_STANDBY_SECONDS = 0.25


class Leadership(Protocol):
    @property
    def is_leading(self) -> bool: ...

    @property
    def has_leader(self) -> bool: ...


class DatabaseTask:
    """Base class for work whose SQL statements all have the same limits."""

    # Each statement reads the first replica that is up, so it sees at least what the one before saw.
    _CLUSTER_SETTINGS: ClassVar[Mapping[str, str | int]] = {
        "load_balancing": "in_order",
        "prefer_localhost_replica": 0,
        "distributed_replica_max_ignored_errors": 1000,
    }

    def __init__(self, store: Store, limits: QueryLimits) -> None:
        self._store = store
        self._limits = limits
        self._slices = 1

    def relax_slices(self) -> None:
        """Halve the number of slices with which `_run_in_slices` starts."""
        self._slices = max(1, self._slices // 2)

    @property
    def _settings(self) -> Mapping[str, str | int]:
        return self._CLUSTER_SETTINGS if self._store.layout.is_cluster else {}

    async def _rows(self, sql: str, **parameters: Any) -> list[dict[str, Any]]:
        return (await self._store.queries.rows(sql, parameters, settings=self._settings, limits=self._limits)).rows

    async def _raw(self, sql: str, output: str = "Native", **parameters: Any) -> bytes:
        queries = self._store.queries
        return await queries.raw(sql, parameters, output=output, settings=self._settings, limits=self._limits)

    async def _execute(self, sql: str, **parameters: Any) -> None:
        await self._store.queries.execute(sql, parameters, settings=self._settings, limits=self._limits)

    async def _run_in_slices[T](self, run: Callable[..., Awaitable[T]], sql: str, **parameters: Any) -> list[T]:
        """Run an SQL statement on slices of its data, and double their number until each fits into memory.

        Raises QueryTooLarge if 1,024 slices are not enough. run: `_rows` or `_execute`.
        """
        while True:
            try:
                slices = [{"slices": self._slices, "slice": number} for number in range(self._slices)]
                return [await run(sql, **parameters, **part) for part in slices]
            except QueryTooLarge:
                if self._slices >= _MAX_SLICES:
                    raise
                self._slices *= 2


class BackgroundJob(DatabaseTask):
    """Base class for work that is repeated until `stop`, each time `interval` seconds after the last step.

    task: what a step does, for the log.
    failures: counts failed steps.
    lag: seconds since the last successful step.
    step_lock: held by `run` during each step.
    """

    def __init__(
        self,
        task: str,
        interval: float,
        store: Store,
        limits: QueryLimits,
        *,
        failures: Counter | None = None,
        lag: Gauge | None = None,
    ) -> None:
        super().__init__(store, limits)
        self.task = task
        self._interval = interval
        self._failures = failures
        self._job = Job(task, self._measured_step)
        self._last_success = time.monotonic()
        self.step_lock = anyio.Lock()
        self._scope = anyio.CancelScope()
        if lag is not None:
            lag.set_function(lambda: time.monotonic() - self._last_success)

    async def run(
        self, wait_for_work: Callable[[], Awaitable[None]] | None = None, leadership: Leadership | None = None
    ) -> None:
        """Repeat steps.

        wait_for_work: function that extends the pause after a successful step. leadership: if given, only the leader
        does steps, and the others have no lag while there is one.
        """
        with self._scope:
            while True:
                while leadership is not None and not leadership.is_leading:
                    self.forget_progress()
                    if leadership.has_leader:
                        self._last_success = time.monotonic()
                    await anyio.sleep(_STANDBY_SECONDS)
                if self._job.is_failing or self.is_due():
                    async with self.step_lock:
                        await self.attempt()
                else:
                    self._last_success = time.monotonic()
                await anyio.sleep(self._interval)
                if wait_for_work is not None and not self._job.is_failing:
                    await wait_for_work()

    def is_due(self) -> bool:
        """Return whether the next step may have work. Otherwise `run` skips it, which counts as a success."""
        return True

    def forget_progress(self) -> None:
        """Make the next step continue from what is stored, because another process may work meanwhile."""

    async def read_oldest_data(self) -> None:
        """Do the work that needs the oldest spans and logs, which are deleted next. Errors are logged."""

    def stop(self) -> None:
        """Stop `run` and cancel its current query."""
        self._scope.cancel()

    async def run_now(self) -> bool:
        """Do one step between those of `run`, and return whether it has succeeded."""
        async with self.step_lock:
            await self.attempt()
            return not self._job.is_failing

    async def attempt(self) -> None:
        """Do one step. Its errors are logged and counted."""
        start = time.monotonic()
        if await self._job.attempt():
            self._last_success = start
        elif self._failures is not None:
            self._failures.inc()

    async def _measured_step(self) -> None:
        await self.step()

    async def step(self) -> object:
        raise NotImplementedError
