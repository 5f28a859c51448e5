"""Delivery of the stored notifications of one tenant."""

import asyncio
import logging
from collections.abc import Mapping
from contextlib import suppress
from itertools import chain

from anyio import to_thread
from spanhouse_runtime.background import start_task
from spanhouse_storage import StoreError

from spanhouse_alerting.commits.journal import LeaseLost
from spanhouse_alerting.notifier.destinations import Destinations
from spanhouse_alerting.notifier.schedule import Delivery, Schedule
from spanhouse_alerting.notifier.sending import find_thread, make_attempt, record_attempts
from spanhouse_alerting.records.notification import Attempt, Notification
from spanhouse_alerting.runtime import Runtime
from spanhouse_alerting.standby.deliveries import Deliveries

logger = logging.getLogger("spanhouse")

_RETRY_SECONDS = 1.0
_MAX_PAUSE_SECONDS = 5.0
_LEASE_MARGIN_SECONDS = 0.5


class Outbox:
    """Sends the notifications that are due, in one task per attempt, and commits their outcomes.

    lock: held by whoever derives new versions of notifications from the state, until they are committed.
    """

    def __init__(self, runtime: Runtime, tenant: str) -> None:
        self._runtime = runtime
        self._tenant = tenant
        self._awake = asyncio.Event()
        self._deliveries = Deliveries(runtime.options.member, tenant) if runtime.options.member else None
        self.tasks: dict[Delivery, asyncio.Task[None]] = {}
        self._responses: dict[Delivery, Attempt] = {}
        self.lock = asyncio.Lock()
        if self._deliveries:  # the previous process may have ended before it told the others
            for notification in runtime.journal.states[tenant][Notification].values():
                self._deliveries.share(notification, is_latest=False)

    def wake(self) -> None:
        """Look for due notifications now, because new ones are committed."""
        self._awake.set()

    async def run(self) -> None:
        """Start deliveries until the task is cancelled. Slow rules do not delay them."""
        while True:
            self._awake.clear()
            seconds = _MAX_PAUSE_SECONDS
            with suppress(StoreError, LeaseLost):  # the rounds of rules report these
                await self.skip_needless()
            with suppress(StoreError, LeaseLost):
                seconds = min(seconds, await self.start_due())
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._awake.wait()

    async def skip_needless(self) -> None:
        """Finish the notifications that other members have made needless."""
        if self._deliveries:
            async with self.lock:
                running = {delivery.notification.id for delivery in self.tasks}
                if skipped := [item for item in self._find_needless() if item.id not in running]:
                    await self._runtime.journal.commit({self._tenant: skipped})

    async def start_due(self) -> float:
        """Start the attempts that are due, and return the seconds until the next one."""
        runtime = self._runtime
        async with self.lock:
            if not runtime.may_send:
                return _RETRY_SECONDS if runtime.is_primary else _MAX_PAUSE_SECONDS
            destinations, now = self._destinations, self._runtime.options.clock()
            needless = {notification.id for notification in self._find_needless()}
            notifications = [item for item in self._notifications.values() if item.id not in needless]
            if not notifications:
                return _MAX_PAUSE_SECONDS
            # There can be thousands. The lock keeps responses from being stored meanwhile.
            schedule = await to_thread.run_sync(Schedule, notifications, list(self.tasks), destinations, now)
            if not self._runtime.may_send:  # the lease may have ended meanwhile
                return _RETRY_SECONDS
            for delivery in schedule.deliveries:
                self.tasks[delivery] = start_task(self._send(delivery, destinations), "notification")
            await self._commit([record_attempts(item, (), destinations, now)[0] for item in schedule.finished])
        return (schedule.next_at - now) / 1000 if schedule.next_at else _MAX_PAUSE_SECONDS

    @property
    def _destinations(self) -> Destinations:
        return self._runtime.config(self._tenant).destinations

    @property
    def _notifications(self) -> Mapping[str, Notification]:
        return self._runtime.journal.states[self._tenant][Notification]

    def _find_needless(self) -> list[Notification]:
        state, now = self._runtime.journal.states[self._tenant], self._runtime.options.clock()
        return self._deliveries.find_needless(state, now) if self._deliveries else []

    async def _send(self, delivery: Delivery, destinations: Destinations) -> None:
        receiver = delivery.notification.receiver
        try:
            if attempt := await self._attempt_while_leading(delivery, destinations):
                delivery.has_response, self._responses[delivery] = True, attempt
                self._runtime.metrics.count_attempt(receiver, attempt)
                await self._store_response(delivery)
        except Exception:
            logger.exception("cannot send a notification to %s; trying again", receiver)
            await asyncio.sleep(_RETRY_SECONDS)
        finally:
            self._responses.pop(delivery, None)
            del self.tasks[delivery]
            self.wake()

    async def _attempt_while_leading(self, delivery: Delivery, destinations: Destinations) -> Attempt | None:
        """Make an attempt, but close its connection before another process can begin to send the same."""
        notification, clock = delivery.notification, self._runtime.options.clock
        thread = find_thread(notification, delivery.integration_id, self._notifications.values())
        task = asyncio.create_task(make_attempt(notification, delivery.integration, destinations, clock, thread=thread))
        try:
            while not task.done() and (seconds := self._runtime.sending_seconds - _LEASE_MARGIN_SECONDS) > 0:
                await asyncio.wait([task], timeout=min(seconds, _MAX_PAUSE_SECONDS))
            return task.result() if task.done() else None
        finally:
            if task.cancel():
                message = (
                    "stopped sending notification %s to %r: %s: shutdown_timeout or the lease ended; it is repeated"
                )
                logger.warning(message, notification.id, notification.receiver, delivery.integration)
                await asyncio.wait([task])

    async def _store_response(self, delivery: Delivery) -> None:
        """Retry as long as this process leads, because otherwise the notification is repeated."""
        while delivery in self._responses and self._runtime.journal.is_leader:
            try:
                async with self.lock:
                    await self._commit_responses()
            except LeaseLost:
                return
            except StoreError:
                await asyncio.sleep(_RETRY_SECONDS)

    async def _commit_responses(self) -> None:
        """Store all responses that have arrived, in one commit."""
        responses, now = dict(self._responses), self._runtime.options.clock()
        changes: dict[str, Notification] = {}
        for delivery, attempt in responses.items():
            key = delivery.notification.key
            current = changes.get(key) or self._notifications.get(key, delivery.notification)
            if attempt not in current.attempts:  # a commit that failed may have been stored
                others = chain(self._notifications.values(), changes.values())
                changes |= {
                    new.key: new for new in record_attempts(current, [attempt], self._destinations, now, others)
                }
        await self._commit(list(changes.values()))
        for delivery in responses:
            self._responses.pop(delivery, None)

    async def _commit(self, notifications: list[Notification]) -> None:
        if self._deliveries:
            for notification in notifications:
                self._deliveries.share(notification)
        if notifications:
            await self._runtime.journal.commit({self._tenant: notifications})
