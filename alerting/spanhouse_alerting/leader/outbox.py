"""Delivery of the stored notifications of one tenant."""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from dataclasses import replace

from spanhouse_storage import StoreError

from spanhouse_alerting.commits.journal import LeaseLost
from spanhouse_alerting.delivery.sending import Destinations, deliver, due_notifications, next_attempt_at
from spanhouse_alerting.notification import Notification
from spanhouse_alerting.runtime import Runtime
from spanhouse_alerting.standby.deliveries import Deliveries

logger = logging.getLogger("spanhouse")

_RETRY_SECONDS = 1.0
_MAX_PAUSE_SECONDS = 5.0


class Outbox:
    """Sends the notifications that are due, in one task per receiver, and commits their outcomes.

    lock: held by whoever derives new versions of notifications from the state, until they are committed.
    """

    def __init__(self, runtime: Runtime, tenant: str) -> None:
        self._runtime = runtime
        self._tenant = tenant
        self._awake = asyncio.Event()
        self._deliveries = Deliveries(runtime.options.member, tenant) if runtime.options.member else None
        self.tasks: dict[str, asyncio.Task[None]] = {}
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
            with suppress(StoreError, LeaseLost):  # the rounds of rules report these
                await self.skip_needless()
            self.start_due()
            with suppress(TimeoutError):
                async with asyncio.timeout(self._seconds_until_retry()):
                    await self._awake.wait()

    async def skip_needless(self) -> None:
        """Finish the notifications that other members have made needless."""
        if self._deliveries:
            async with self.lock:
                if skipped := [item for item in self._find_needless() if item.receiver not in self.tasks]:
                    await self._runtime.journal.commit({self._tenant: skipped})

    def start_due(self) -> None:
        if not self._runtime.is_primary:
            return
        state, options = self._runtime.journal.states[self._tenant], self._runtime.options
        destinations = options.configuration.of(self._tenant).destinations
        needless = {notification.id for notification in self._find_needless()}
        for notification in due_notifications(state, options.clock(), destinations.integration_ids):
            if notification.receiver not in self.tasks and notification.id not in needless:
                sending = self._send(notification, destinations)
                self.tasks[notification.receiver] = asyncio.create_task(sending, name="notification")

    def _find_needless(self) -> list[Notification]:
        state, now = self._runtime.journal.states[self._tenant], self._runtime.options.clock()
        return self._deliveries.find_needless(state, now) if self._deliveries else []

    def _seconds_until_retry(self) -> float:
        now = self._runtime.options.clock()
        notifications = self._runtime.journal.states[self._tenant][Notification].values()
        times = (next_attempt_at(notification) for notification in notifications if notification.outcome == "due")
        return min([_MAX_PAUSE_SECONDS, *((at - now) / 1000 for at in times if at > now)])

    async def _send(self, notification: Notification, destinations: Destinations) -> None:
        try:
            async with self._runtime.delivery_slots:
                if not self._runtime.may_send:
                    await asyncio.sleep(_RETRY_SECONDS)
                    return
                result, *reports = await deliver(notification, destinations, self._runtime.options.clock)
            if self._deliveries:
                self._deliveries.share(result)
            for attempt in set(result.attempts) - set(notification.attempts):
                self._runtime.metrics.count_attempt(result.receiver, attempt)
            await self._commit(result, reports)
        except Exception:
            logger.exception("cannot send a notification to %s; trying again", notification.receiver)
            await asyncio.sleep(_RETRY_SECONDS)
        finally:
            del self.tasks[notification.receiver]
            self.wake()

    async def _commit(self, result: Notification, reports: list[Notification]) -> None:
        """Store an outcome. Retry as long as this process leads, because otherwise the notification is repeated."""
        journal = self._runtime.journal
        while journal.is_leader:
            try:
                async with self.lock:
                    current = journal.states[self._tenant][Notification].get(result.key)
                    if current and current.outcome == "superseded" and result.outcome == "due":
                        result = replace(current, attempts=result.attempts)
                    await journal.commit({self._tenant: [result, *reports]})
            except LeaseLost:
                return
            except StoreError:
                await asyncio.sleep(_RETRY_SECONDS)
            else:
                return
